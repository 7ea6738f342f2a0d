// A supervisor with pgx: checks the jobs of kind "job" until none can be claimed.
//
//	supervisor 'host=... user=...' NAME
//
// Run one on every host that has workers.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"os"
	"regexp"
	"syscall"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
)

type job struct {
	ID      string
	Version int64
	Source  []byte
	Host    string
	HasHost bool
}

// Jobs that have failed before go last, because they may be slow again.
const claim = `SELECT id, version, source, coalesce(source->>'host', ''), coalesce(source ? 'host', false)
	FROM ql3.ql3_claim($1, 16, '30 s', $2, '{job}') ORDER BY failure_count, lost_at`

// The last argument leaves the job's next check to the supervisor of its host.
const settle = `SELECT result FROM ql3.ql3_settle_page($1, $2, '{job}', ARRAY[$3], ARRAY[$4::bigint], ARRAY[$5],
	ARRAY[$6::text::interval], ARRAY[nullif($7, '')], ARRAY[nullif($8, '')])`

// The server is ending or has moved, or refuses for the moment: nothing was done.
var passing = regexp.MustCompile("^(08|25006|25P04|40|53|55P03|57)")

// ask gets the rows of one statement: no transaction is open while a probe looks. Where the answer was lost it asks again, as it
// was: ql3 knows the call by its token, and answers the same.
func ask[T any](db *pgxpool.Pool, to pgx.RowToFunc[T], statement string, values ...any) []T {
	for end := time.Now().Add(30 * time.Second); ; time.Sleep(500 * time.Millisecond) {
		ctx, cancel := context.WithTimeout(context.Background(), 15*time.Second)
		rows, _ := db.Query(ctx, statement, values...)
		page, err := pgx.CollectRows(rows, to)
		cancel()
		if err == nil {
			return page
		}
		var refused *pgconn.PgError // anything else came from the way there
		if errors.As(err, &refused) && !passing.MatchString(refused.Code) || time.Now().After(end) {
			log.Fatal(err)
		}
		db.Reset() // another server may be the primary by now
	}
}

// Replace this probe with your own. It is right only for workers in this PID namespace (docs/5-extend/probes.md).
func probe(source []byte) (string, error) {
	var worker struct{ PID int32 }
	if err := json.Unmarshal(source, &worker); err != nil || worker.PID <= 0 {
		return "", errors.New("the job names no PID")
	}
	if errors.Is(syscall.Kill(int(worker.PID), 0), syscall.ESRCH) {
		return "not_running", nil
	}
	return "running", nil
}

func main() {
	db, err := pgxpool.New(context.Background(), os.Args[1])
	if err != nil {
		log.Fatal(err)
	}
	here, _ := os.Hostname()
	for owner := here + ":" + os.Args[2]; ; {
		token := uuid.NewString() // created before the call, so that the call can be repeated
		batch := ask(db, pgx.RowToStructByPos[job], claim, owner, token)
		if len(batch) == 0 {
			break
		}
		for _, j := range batch {
			verdict, delay, note := "unknown", "10 s", ""
			if !j.HasHost {
				note = "the source has no column host, or the row is too large"
			} else if j.Host != "" && j.Host != here {
				delay, note = "0 s", "the worker is on another host"
			} else if found, err := probe(j.Source); err != nil {
				note = err.Error()
			} else {
				verdict = found
			}
			// The server applies the verdict and ends the claim. No result needs further action.
			result := ask(db, pgx.RowTo[string], settle, owner, token, j.ID, j.Version, verdict, delay, note, j.Host)
			fmt.Printf("%s: %s\n", j.ID, result[0])
		}
	}
	// An empty claim can also mean that the source is unreadable.
	if causes := ask(db, pgx.RowTo[string], "SELECT detail FROM ql3.ql3_observe(1, '{job}') WHERE state = 'blind'"); len(causes) > 0 {
		log.Fatal("cannot read the source: ", causes[0])
	}
}
