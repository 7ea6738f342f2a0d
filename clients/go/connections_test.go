package ql3

import (
	"context"
	"errors"
	"os"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
)

func openNew2Pool(t *testing.T, options pgxpool.Options) *pgxpool.Pool {
	options.MaxConns = 1
	pool, err := pgxpool.New2(t.Context(), os.Getenv("DATABASE"), options)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(pool.Close)
	return pool
}

func TestNew2PoolIsAwaited(t *testing.T) {
	pool, request := openNew2Pool(t, pgxpool.Options{}), newRequest()
	held, err := pool.Acquire(t.Context())
	expect(t, err, nil)
	defer held.Release() // After a panic, closing the pool would wait for it.
	impatient := request
	impatient.Deadline = 2 * stallTime
	result, _ := Once(t.Context(), pool, impatient, returning("early", nil))
	expect(t, result.Status, StatusNotSent)
	held.Release()

	result, _ = Once(t.Context(), pool, request, func(ctx context.Context) (string, error) {
		held, err := pool.Acquire(ctx)
		time.AfterFunc(2*stallTime, held.Release)
		return "ch_1", err
	})
	expect(t, result, Result{StatusDone, "succeeded", "ch_1"})
}

// The next connection fails, and the one after it cannot write, as during a restart or a failover.
func TestNew2PoolRecovers(t *testing.T) {
	faults := make(chan string, 2)
	pool := openNew2Pool(t, pgxpool.Options{AfterConnect: func(ctx context.Context, conn *pgx.Conn) (err error) {
		select {
		case statement := <-faults:
			_, err = conn.Exec(ctx, statement)
		default:
		}
		return err
	}})
	result, _ := Once(t.Context(), pool, newRequest(), func(context.Context) (string, error) {
		faults <- "SELECT pg_terminate_backend(pg_backend_pid())"
		faults <- "SET default_transaction_read_only = on"
		pool.Reset()
		return "ch_1", nil
	})
	expect(t, result.Status, StatusDone)
	expect(t, len(faults), 0)
}

func TestClosedNew2PoolIsReported(t *testing.T) {
	pool := openNew2Pool(t, pgxpool.Options{})
	for _, want := range []Status{StatusUnknown, StatusNotSent} {
		result, err := Once(t.Context(), pool, newRequest(), func(context.Context) (string, error) {
			pool.Close()
			return "ch_1", nil
		})
		expect(t, result.Status, want)
		expect(t, errors.Is(err, errPoolClosed), true)
	}
}

func TestMissingPool(t *testing.T) {
	for _, pool := range []*pgxpool.Pool{nil, {}} {
		result, _ := Once(t.Context(), pool, newRequest(), returning("ch_1", nil))
		expect(t, result.Status, StatusNotSent)
	}
}
