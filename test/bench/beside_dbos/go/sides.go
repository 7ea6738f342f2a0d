// The sides of test/bench/standalone/once_beside_dbos in Go.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"log"
	"log/slog"
	"os"
	"sync"
	"time"
	"uuid"

	"github.com/dbos-inc/dbos-transact-golang/dbos"
	"github.com/jackc/pgx/v5/pgxpool"
	"ql3.invalid/ql3"
)

type payment struct{ Order, Result string }

type receipt struct {
	ID    string `json:"id"`
	Lines []struct {
		ID          string `json:"id"`
		Description string `json:"description"`
		Cents       int    `json:"cents"`
		Taxed       bool   `json:"taxed"`
	} `json:"lines"`
}

var results map[string]receipt

func (p payment) charge(context.Context) (receipt, error) { return results[p.Result], nil }

func workflow(ctx dbos.Context, p payment) (receipt, error) { return dbos.RunAsStep(ctx, p.charge) }

func withDBOS(ctx dbos.Context, p payment) error {
	handle, err := dbos.RunWorkflow(ctx, workflow, p, dbos.WithWorkflowID(p.Order))
	if err == nil {
		_, err = handle.GetResult()
	}
	return err
}

func withOnce(ctx context.Context, pool *pgxpool.Pool, p payment) error {
	_, _, err := ql3.OnceJSON(ctx, pool, ql3.Request{UID: p.Order, Item: "payment", Action: "once", Arguments: p}, p.charge)
	return err
}

func withStatements(ctx context.Context, pool *pgxpool.Pool, p payment) error {
	inserted, err := pool.Exec(ctx, "INSERT INTO payments VALUES ($1, 'payment') ON CONFLICT DO NOTHING", p.Order)
	if err != nil || inserted.RowsAffected() == 0 {
		return err
	}
	text := must(json.Marshal(must(p.charge(ctx))))
	_, err = pool.Exec(ctx, "UPDATE payments SET result = $1 WHERE request = $2 AND item = 'payment'", text, p.Order)
	return err
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func main() {
	ctx, url := context.Background(), os.Getenv("DATABASE")
	check(json.Unmarshal([]byte(os.Getenv("RESULTS")), &results))
	pool := must(ql3.Open(ctx, url+"&pool_max_conns=8"))
	defer pool.Close()

	errorsOnly := slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelError}))
	durable := must(dbos.NewContext(ctx, dbos.Config{AppName: "shop", DatabaseURL: url, Logger: errorsOnly}))
	dbos.RegisterWorkflow(durable, workflow)
	check(dbos.Launch(durable))
	defer dbos.Shutdown(durable, 2*time.Second)

	sides := map[string]func(payment) error{
		"dbos":  func(p payment) error { return withDBOS(durable, p) },
		"once":  func(p payment) error { return withOnce(ctx, pool, p) },
		"plain": func(p payment) error { return withStatements(ctx, pool, p) },
	}
	for {
		fmt.Println()
		var side, result string
		var callers, calls int
		if _, err := fmt.Scanln(&side, &result, &callers, &calls); err != nil {
			return
		}
		var running sync.WaitGroup
		for range callers {
			running.Go(func() {
				for range calls {
					check(sides[side](payment{uuid.NewV4().String(), result}))
				}
			})
		}
		running.Wait()
	}
}
