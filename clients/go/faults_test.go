package ql3

import (
	"context"
	"errors"
	"math"
	"math/rand/v2"
	"os"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
)

// TestRandomFaults makes 1,000 runs with nesting and cancellation on one pool, behind the faulty network of test/t/clients/once_go.
func TestRandomFaults(t *testing.T) {
	if os.Getenv("FAULTY_DATABASE") == "" {
		t.Skip("FAULTY_DATABASE is not set; run test/t/clients/once_go")
	}
	direct := openPool(t, 2)
	t.Setenv("DATABASE", os.Getenv("FAULTY_DATABASE"))
	pool := openPool(t, 40)
	seed, _ := strconv.ParseUint(os.Getenv("ONCE_SEED"), 10, 64)
	var workers sync.WaitGroup
	for worker := range uint64(40) {
		workers.Go(func() {
			draw := rand.New(rand.NewPCG(seed, worker))
			for run := 0; run < 25 && !t.Failed(); run++ {
				request := newRequest()
				calls := compete(t.Context(), pool, request, draw)
				expect(t, len(calls) <= 1, true)
				awaitOutcome(t, direct, request, <-calls)
			}
		})
	}
	workers.Wait()
}

// compete runs up to three callers for one item. It returns the true outcome of each action that had an effect.
func compete(ctx context.Context, pool *pgxpool.Pool, request Request, draw *rand.Rand) chan string {
	calls, cause := make(chan string, 3), errors.New("refused")
	defer close(calls)
	var callers sync.WaitGroup
	for range 1 + draw.IntN(3) {
		outcome := []string{"succeeded", "failed", "unknown", "not_sent"}[draw.IntN(4)]
		timeout := []time.Duration{time.Hour, time.Duration(math.Pow(draw.Float64(), 4) * float64(time.Second))}[draw.IntN(2)]
		callers.Go(func() {
			ctx, cancel := context.WithTimeout(ctx, timeout)
			defer cancel()
			Once(ctx, pool, request, func(ctx context.Context) (detail string, err error) {
				switch outcome {
				case "not_sent":
					return "", NotSent(cause)
				case "failed":
					err = Failed(cause)
				case "unknown":
					_, err = Once(ctx, pool, newRequest(), returning("", NotSent(cause)))
				}
				calls <- outcome
				return "", err
			})
		})
	}
	callers.Wait()
	return calls
}

// awaitOutcome waits because a cancelled call may store its outcome in the background. "" means that no permit is outstanding.
func awaitOutcome(t *testing.T, pool *pgxpool.Pool, request Request, want string) {
	const query = `SELECT coalesce((SELECT coalesce(writer_outcome, 'unknown') FROM ql3.ql3_dispatch_observe($1, $2)
		WHERE permitted AND state <> 'released'), '')`
	var got string
	for end := time.Now().Add(time.Minute); time.Now().Before(end); time.Sleep(100 * time.Millisecond) {
		expect(t, pool.QueryRow(t.Context(), query, request.UID, request.Item).Scan(&got), nil)
		if got == want {
			break
		}
	}
	expect(t, got, want)
}
