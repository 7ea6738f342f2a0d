// Package payments shows tests of code that calls ql3.Once. DATABASE_URL names a test database.
package payments

import (
	"context"
	"os"
	"testing"

	"github.com/jackc/pgx/v5/pgxpool"
	"ql3.invalid/ql3"
)

func open(t *testing.T) *pgxpool.Pool {
	t.Helper()
	pool, err := ql3.Open(t.Context(), os.Getenv("DATABASE_URL"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(pool.Close)
	exec(t, pool, "SELECT ql3.ql3_test_reset()")
	return pool
}

func exec(t *testing.T, pool *pgxpool.Pool, statement string) {
	t.Helper()
	if _, err := pool.Exec(t.Context(), statement); err != nil {
		t.Fatal(err)
	}
}

func charge(t *testing.T, pool *pgxpool.Pool, want ql3.Status) {
	t.Helper()
	order := ql3.Request{UID: "order-17", Item: "payment", Action: "charge"}
	result, err := ql3.Once(t.Context(), pool, order, func(context.Context) (string, error) { return "ch_71", nil })
	if result.Status != want {
		t.Fatalf("got %s (%v), want %s", result.Status, err, want)
	}
}

func TestRetryChargesOnce(t *testing.T) {
	pool := open(t)
	charge(t, pool, ql3.StatusDone)
	charge(t, pool, ql3.StatusDoneBefore)
}

func TestDeadCaller(t *testing.T) {
	pool := open(t)
	charge(t, pool, ql3.StatusDone)
	exec(t, pool, "SELECT ql3.ql3_test_lose_outcome('order-17', 'payment')")
	charge(t, pool, ql3.StatusBusy)
	exec(t, pool, "SELECT ql3.ql3_test_advance('5 min')")
	charge(t, pool, ql3.StatusUnknown)
}

func TestHalt(t *testing.T) {
	pool := open(t)
	exec(t, pool, "SELECT ql3.ql3_halt_dispatch('test')")
	charge(t, pool, ql3.StatusHalted)
}
