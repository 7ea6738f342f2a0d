// Runs the ShipWorker of docs/4-at-most-once/jobs.md. The arguments are the concurrency and the queue.
package main

import (
	"context"
	"os"
	"strconv"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/riverqueue/river"
	"github.com/riverqueue/river/riverdriver/riverpgxv5"
)

func main() {
	ctx := context.Background()
	pool := must(pgxpool.New(ctx, os.Getenv("DATABASE_URL")))
	workers := river.NewWorkers()
	river.AddWorker(workers, &ShipWorker{Pool: pool})
	client := must(river.NewClient(riverpgxv5.New(pool), &river.Config{
		Queues:  map[string]river.QueueConfig{os.Args[2]: {MaxWorkers: must(strconv.Atoi(os.Args[1]))}},
		Workers: workers,
	}))
	must(0, client.Start(ctx))
	select {}
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}
