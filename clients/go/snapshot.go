package ql3

import (
	"context"
	"fmt"
	"runtime"
	"sync"
	"time"
	"weak"

	"github.com/jackc/pgx/v5/pgxpool"
)

// The database with its server, and a file whose name has the timeline. They are costly, so only the first success after a start asks for them.
const placeColumns = `, pg_catalog.current_database() || ' of ' || (pg_catalog.pg_control_system()).system_identifier,
    pg_catalog.pg_walfile_name(pg_catalog.pg_current_wal_insert_lsn())`

// The three clients have the same statements. The server itself halts after a promotion, which begins a later timeline.
// A test database may have been reset.
const (
	isMissing = `SELECT pg_catalog.current_database() || ' of ' || (pg_catalog.pg_control_system()).system_identifier = $1
    AND pg_catalog.left(pg_catalog.pg_walfile_name(pg_catalog.pg_current_wal_insert_lsn()), 8) <= pg_catalog.left($2, 8) COLLATE "C"
    AND NOT (pg_catalog.current_setting('ql3.testing', true) IS NOT DISTINCT FROM 'on' AND pg_catalog.current_database() ~* 'test|regression')
    AND NOT EXISTS (SELECT FROM ql3.ql3_dispatch_observe($3, $4) WHERE 'succeeded' IN (state, writer_outcome))`
	// Only ql3_forget is audited under the request's name.
	isForgotten = `SELECT EXISTS (SELECT FROM ql3.ql3_explain('dispatch', $1) WHERE topic = 'operator')`
)

// A success is an item that a server has stored as succeeded, with the placeColumns of that server.
type success struct {
	request, item, database, walFile string
	claimed                          time.Time
}

// successes has the latest success for each start time of a server.
type successes struct{ sync.Map }

func (s *successes) isEmpty() bool {
	for range s.Range {
		return false
	}
	return true
}

func (s *successes) latest(started string) (success, bool) {
	found, _ := s.Load(started)
	stored, isKnown := found.(success)
	return stored, isKnown
}

// remember keeps the latest claim, because a long action from before a snapshot can end after the revert.
func (s *successes) remember(started string, stored success) {
	if latest, _ := s.latest(started); !latest.claimed.After(stored.claimed) {
		s.Store(started, stored)
	}
}

var successesOfPools sync.Map

// successesOf is separate for each pool, because another one may lead to another server.
func successesOf(pool *pgxpool.Pool) *successes {
	key := weak.Make(pool)
	found, isKnown := successesOfPools.Load(key)
	if !isKnown {
		if found, isKnown = successesOfPools.LoadOrStore(key, new(successes)); !isKnown {
			runtime.AddCleanup(pool, successesOfPools.Delete, any(key))
		}
	}
	return found.(*successes)
}

// findLoss describes a success that the server has lost since its restart. Without a restart, it runs no statement.
//
// The server cannot tell a reverted disk snapshot from a restart, but a caller that has outlived it can.
func (a attempt) findLoss(ctx context.Context) (string, error) {
	successes := successesOf(a.db.pool)
	for earlier, stored := range successes.Range {
		if earlier == a.started {
			continue
		}
		s := stored.(success)
		isLost, err := a.isTrue(ctx, isMissing, s.database, s.walFile, s.request, s.item)
		if isLost {
			var wasForgotten bool
			wasForgotten, err = a.isTrue(ctx, isForgotten, s.request)
			isLost = !wasForgotten
		}
		if err != nil {
			return "", err
		}
		if isLost {
			return fmt.Sprintf("the server has restarted without the success of item %q of request %q, as after a reverted disk snapshot. "+
				"Stop every caller with: ql3 halt-dispatch --reason 'reverted to a snapshot'. Then record the lost actions with ql3 record", s.item, s.request), nil
		}
		successes.Delete(earlier)
	}
	return "", nil
}

func (a attempt) isTrue(ctx context.Context, statement string, values ...string) (bool, error) {
	var answer string
	err := a.ask(ctx, answerLimit, []*string{&answer}, statement, values...)
	if sqlstate(err) == "42501" { // A limited role is refused if an operator has recorded the item, and may not read the audit log.
		return false, nil
	}
	return answer == "t", err
}
