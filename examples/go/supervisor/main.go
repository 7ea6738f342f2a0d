// A supervisor with pgx: judges the lost targets of kind "job" until none can be claimed.
//
//	supervisor 'host=... user=...' OWNER
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
)

type target struct {
	ID, Source string
	Version    int64
	PID        *int
}

// The server is ending or has moved, or refuses for the moment: nothing was done.
var passing = map[string]bool{"25006": true, "40001": true, "40P01": true, "55P03": true, "57P01": true, "57P03": true}

// ask gets the rows of one statement: no transaction is open while a probe looks. Where the answer was lost it asks again, as it
// was: ql3 knows the call by its token, and answers the same.
func ask[T any](db *pgxpool.Pool, to pgx.RowToFunc[T], statement string, values ...any) []T {
	for end := time.Now().Add(30 * time.Second); ; time.Sleep(500 * time.Millisecond) {
		rows, _ := db.Query(context.Background(), statement, values...)
		page, err := pgx.CollectRows(rows, to)
		if err == nil {
			return page
		}
		var refused *pgconn.PgError // anything else came from the way there
		if errors.As(err, &refused) && !passing[refused.Code] || time.Now().After(end) {
			log.Fatal(err)
		}
	}
}

// judge is only the form; a real probe compares start times too, since a pid is given again (docs/5-extend/probes.md).
func judge(db *pgxpool.Pool, owner, token string, t target) string {
	note := "unknown"
	if t.PID != nil {
		note = "running"
		if _, err := os.Stat(fmt.Sprintf("/proc/%d", *t.PID)); errors.Is(err, os.ErrNotExist) {
			return ask(db, pgx.RowTo[string], "SELECT ql3.ql3_conclude('job', $1, $2, $3, $4, 'not_running', $5)",
				t.ID, owner, token, t.Version, t.Source)[0]
		}
	}
	return ask(db, pgx.RowTo[string], "SELECT ql3.ql3_settle('job', $1, $2, $3, $4, 'retry', '10 s', $5)",
		t.ID, owner, token, t.Version, note)[0]
}

func main() {
	db, err := pgxpool.New(context.Background(), os.Args[1])
	if err != nil {
		log.Fatal(err)
	}
	for owner := os.Args[2]; ; {
		token := uuid.NewString() // made before the call, so that a lost reply can be asked for again
		page := ask(db, pgx.RowToStructByPos[target],
			"SELECT id, source::text, version, (source->>'pid')::int FROM ql3.ql3_claim($1, 16, '30 s', $2, $3)", owner, token, []string{"job"})
		for _, t := range page {
			// fenced: our claim ran out, another may have the target. Nothing was changed and nothing is repeated:
			// whoever holds it now decides. stale: the facts have changed, it will be judged anew.
			fmt.Printf("%s: %s\n", t.ID, judge(db, owner, token, t))
		}
		if len(page) == 0 {
			return
		}
	}
}
