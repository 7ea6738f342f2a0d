// river add JOB...: makes the queue's tables and puts jobs in.   river work SLOTS: does them, so many at a time.
// river noop COUNT BATCH: adds and runs empty jobs, then exits.
package main

import (
	"context"
	"fmt"
	"os"
	"strconv"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/riverqueue/river"
	"github.com/riverqueue/river/riverdriver/riverpgxv5"
	"github.com/riverqueue/river/rivermigrate"
)

type job struct {
	Job string `json:"job"`
}

func (job) Kind() string { return "job" }

type worker struct {
	river.WorkerDefaults[job]
	pool *pgxpool.Pool
}

func (w *worker) Work(ctx context.Context, j *river.Job[job]) error {
	_, err := w.pool.Exec(ctx, "INSERT INTO tries VALUES ($1, $2)", j.Args.Job, os.Getpid())
	for open := false; err == nil && !open; time.Sleep(200 * time.Millisecond) {
		err = w.pool.QueryRow(ctx, "SELECT EXISTS (SELECT FROM gate)").Scan(&open)
	}
	return err
}

func main() {
	ctx := context.Background()
	pool := must(pgxpool.New(ctx, ""))
	driver := riverpgxv5.New(pool)
	if os.Args[1] == "add" {
		must(must(rivermigrate.New(driver, nil)).Migrate(ctx, rivermigrate.DirectionUp, nil))
		client := must(river.NewClient(driver, &river.Config{}))
		for _, name := range os.Args[2:] {
			must(client.Insert(ctx, job{name}, nil))
		}
		return
	}
	if os.Args[1] == "noop" {
		noop(ctx, driver, must(strconv.Atoi(os.Args[2])), must(strconv.Atoi(os.Args[3])))
		return
	}
	workers := river.NewWorkers()
	river.AddWorker(workers, &worker{pool: pool})
	timeout := time.Hour
	if os.Getenv("OWN_RECOVERY") != "" {
		timeout = 90 * time.Second // River's rescuer, set just above the benchmark's longest job
	}
	client := must(river.NewClient(driver, &river.Config{
		JobTimeout:           timeout,
		RescueStuckJobsAfter: timeout,

		ID:      fmt.Sprintf("%s:%d", must(os.Hostname()), os.Getpid()),
		Queues:  map[string]river.QueueConfig{river.QueueDefault: {MaxWorkers: must(strconv.Atoi(os.Args[2]))}},
		Workers: workers,
	}))
	must(0, client.Start(ctx))
	select {}
}

func noop(ctx context.Context, driver *riverpgxv5.Driver, count, batch int) {
	done := make(chan bool, count)
	workers := river.NewWorkers()
	river.AddWorker(workers, river.WorkFunc(func(context.Context, *river.Job[job]) error {
		done <- true
		return nil
	}))
	client := must(river.NewClient(driver, &river.Config{
		FetchCooldown:     time.Millisecond,
		FetchPollInterval: 5 * time.Millisecond,
		Queues:            map[string]river.QueueConfig{river.QueueDefault: {MaxWorkers: batch}},
		Workers:           workers,
	}))
	for range count {
		must(client.Insert(ctx, job{}, nil))
	}
	must(0, client.Start(ctx))
	for range count {
		<-done
	}
	must(0, client.Stop(ctx))
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}
