package ql3

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/jackc/puddle/v2"
)

const (
	stallTime = 500 * time.Millisecond // a pool that hands out nothing for this long is stalled
	stallPoll = 20 * time.Millisecond
)

// sparesInUse has a key for each stalled pool whose one spare connection is open.
var sparesInUse sync.Map

// errPoolClosed is final, because a closed pool never opens again.
var errPoolClosed = errors.New("the pool is closed, and its kind allows no connection outside it")

// connections lends one call of Once a connection for each statement.
//
// The pool can be unusable just when an outcome must be stored: its connections are all held by the callers of Once, they
// lead to a former primary, or it was closed at shutdown. A spare connection outside the pool is used then, if
// the pool allows one.
type connections struct {
	pool    *pgxpool.Pool
	stalled atomic.Bool
	bypass  atomic.Bool
}

// checkPool rejects a nil or zero pool, all of whose methods panic.
func checkPool(pool *pgxpool.Pool) (err error) {
	defer func() {
		if recover() != nil {
			err = errors.New("the pool was not created by ql3.Open or by a constructor of pgxpool")
		}
	}()
	pool.Stat()
	return nil
}

// allowsSpare reports whether the pool's settings came from ParseConfig, which always sets a dialer. Those of a pool from
// pgxpool.New2 are empty, and pgx.ConnectConfig panics on them. Its URL is no substitute, because that lacks the pool's TLS
// and password providers, and pgx does not promise to keep the names that hold them.
func (c *connections) allowsSpare() bool { return c.pool.Config().ConnConfig.DialFunc != nil }

func (c *connections) distrustPool(cause error) {
	if sqlstate(cause) == "25006" && c.allowsSpare() { // read_only_sql_transaction
		c.bypass.Store(true)
	}
}

func (c *connections) acquire(ctx context.Context, limit time.Duration) (conn *pgconn.PgConn, release func(), err error) {
	if c.bypass.Load() {
		return c.openSpare(ctx, limit, func() {})
	}
	patience := min(stallTime, limit/3)
	if c.stalled.Load() {
		patience = stallPoll
	}
	waiting, stopWaiting := context.WithCancel(ctx)
	defer stopWaiting()
	reserved := make(chan bool, 1)
	watchdog := time.AfterFunc(stallPoll, func() {
		stalled := c.allowsSpare() && c.reserveSpareIfStalled(waiting, patience)
		reserved <- stalled
		if stalled {
			stopWaiting()
		}
	})
	pooled, err := c.pool.Acquire(waiting)
	stopWaiting()
	hasSpare := !watchdog.Stop() && <-reserved
	c.stalled.Store(hasSpare)
	unreserve := func() {
		if hasSpare {
			sparesInUse.Delete(c.pool)
		}
	}
	switch {
	case err == nil:
		unreserve()
		return pooled.Conn().PgConn(), pooled.Release, nil
	case errors.Is(err, puddle.ErrClosedPool) && !c.allowsSpare():
		return nil, nil, errPoolClosed
	case ctx.Err() != nil || !c.allowsSpare():
		unreserve()
		return nil, nil, err
	}
	return c.openSpare(ctx, limit, unreserve)
}

// reserveSpareIfStalled returns false when ctx ends first. A pool that is busy but makes progress is not stalled.
func (c *connections) reserveSpareIfStalled(ctx context.Context, patience time.Duration) bool {
	count, wait := c.pool.Stat().AcquireCount(), patience
	for {
		select {
		case <-ctx.Done():
			return false
		case <-time.After(wait):
		}
		if now := c.pool.Stat().AcquireCount(); now != count {
			count, wait = now, patience
			continue
		}
		if _, taken := sparesInUse.LoadOrStore(c.pool, nil); !taken {
			return true
		}
		wait = stallPoll
	}
}

// openSpare calls done when the connection is released, or could not be opened.
func (c *connections) openSpare(ctx context.Context, limit time.Duration, done func()) (*pgconn.PgConn, func(), error) {
	conn, err := connectToPrimary(ctx, c.pool.Config(), limit)
	if err != nil {
		done()
		return nil, nil, err
	}
	return conn.PgConn(), func() {
		conn.Close(ctx)
		done()
	}, nil
}

func connectToPrimary(ctx context.Context, pool *pgxpool.Config, limit time.Duration) (*pgx.Conn, error) {
	config := pool.ConnConfig
	config.ValidateConnect = pgconn.ValidateConnectTargetSessionAttrsReadWrite
	// Every host gets its turn, even if the first one is silent.
	config.ConnectTimeout = min(cmp.Or(config.ConnectTimeout, limit), limit/time.Duration(1+len(config.Fallbacks)))
	if pool.BeforeConnect != nil {
		if err := pool.BeforeConnect(ctx, config); err != nil {
			return nil, err
		}
	}
	conn, err := pgx.ConnectConfig(ctx, config)
	if err != nil {
		return nil, err
	}
	if pool.AfterConnect != nil {
		if err := pool.AfterConnect(ctx, conn); err != nil {
			conn.Close(ctx)
			return nil, err
		}
	}
	return conn, nil
}
