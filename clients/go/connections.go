package ql3

import (
	"cmp"
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
)

const (
	stallTime = 500 * time.Millisecond // a pool that hands out nothing for this long is stalled
	stallPoll = 20 * time.Millisecond
)

// sparesInUse has a key for each stalled pool whose one spare connection is open.
var sparesInUse sync.Map

// connections lends one call of Once a connection for each statement.
//
// The pool can be unusable just when an outcome must be stored: its connections are all held by the callers of Once, they
// lead to a former primary, or it was closed at shutdown. A spare connection outside the pool is used then.
type connections struct {
	pool    *pgxpool.Pool
	stalled atomic.Bool
	bypass  atomic.Bool
}

func (c *connections) distrustPool(cause error) {
	if sqlstate(cause) == "25006" { // read_only_sql_transaction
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
		reserved <- c.reserveSpareIfStalled(waiting, patience)
		stopWaiting()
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
	case ctx.Err() != nil:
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
