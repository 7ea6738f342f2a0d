// A worker that knows nothing of ql3, except with $NAMED. Its argument is the concurrency.
package main

import (
	"context"
	"os"
	"os/signal"
	"strconv"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/riverqueue/river"
	"github.com/riverqueue/river/riverdriver/riverpgxv5"
)

type job struct {
	Job string `json:"job"`
}

func (job) Kind() string { return "job" }

func sign(path string) {
	file := must(os.OpenFile(path, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o644))
	defer file.Close()
	must(file.WriteString(os.Getenv("WORKER") + "\n"))
}

func work(_ context.Context, j *river.Job[job]) error {
	for {
		if _, err := os.Stat(j.Args.Job + ".finish"); err == nil {
			if _, err := os.Stat(j.Args.Job + ".fail"); err == nil {
				return os.ErrInvalid
			}
			sign(j.Args.Job + ".done")
			return nil
		}
		sign(j.Args.Job)
		time.Sleep(100 * time.Millisecond)
	}
}

func main() {
	ctx := context.Background()
	url := os.Getenv("DATABASE_URL") + "?default_query_exec_mode=cache_describe"
	workers := river.NewWorkers()
	river.AddWorker(workers, river.WorkFunc(work))
	id := ""
	if os.Getenv("NAMED") != "" {
		id = os.Getenv("QL3_WORKER")
	}
	client := must(river.NewClient(riverpgxv5.New(must(pgxpool.New(ctx, url))), &river.Config{
		ID:         id,
		JobTimeout: -1,
		Queues:     map[string]river.QueueConfig{river.QueueDefault: {MaxWorkers: must(strconv.Atoi(os.Args[1]))}},
		Workers:    workers,
	}))
	must(0, client.Start(ctx))
	if os.Getenv("GRACEFUL") == "" {
		select {}
	}
	stopping, _ := signal.NotifyContext(ctx, syscall.SIGTERM)
	<-stopping.Done()
	must(0, client.Stop(ctx))
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}
