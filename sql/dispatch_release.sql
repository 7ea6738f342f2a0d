-- The next claim frees an abandoned attempt, and an operator releases one that had no effect.
\a \t \pset null (null)
SELECT FROM topic('dispatch_release');
CREATE FUNCTION claim(item text, n int, writer text DEFAULT 'w') RETURNS text LANGUAGE sql AS $$
SELECT verdict FROM ql3_dispatch_claim('free', item, 'act', '{}', writer, tok(n)) $$;
CREATE FUNCTION settle(item text, n int, outcome text, detail text DEFAULT NULL) RETURNS text LANGUAGE sql AS $$
SELECT ql3_dispatch_settle('free', item, 'w', tok(n), outcome, detail) $$;
CREATE FUNCTION id(item text) RETURNS uuid LANGUAGE sql AS $$ SELECT attempt FROM ql3_dispatch_observe('free', item, tok(1)) $$;
CREATE FUNCTION look(item text, n int) RETURNS text LANGUAGE sql AS $$
SELECT concat_ws(' ', state, 'caller=' || writer_outcome, 'detail=' || detail, CASE WHEN conflict THEN 'CONFLICT' END)
FROM ql3_dispatch_observe('free', item, tok(n)) $$;
CREATE FUNCTION free(item text) RETURNS text LANGUAGE sql AS $$ SELECT ql3_dispatch_release(id(item), 'checked') $$;
CREATE TABLE items AS SELECT unnest('{abandoned,silent,failed,unknown,succeeded,overridden,late,pruned}'::text[]) AS item;
SELECT DISTINCT claim(item, 1) FROM items;
SELECT format('SELECT ql3_dispatch_permit(''free'', %L, ''w'', tok(1), tok(9))', item) FROM items WHERE item <> 'abandoned' \gexec
-- Not before its time, not during a halt, not with its own token, and never after a permit.
SELECT claim('abandoned', 2);
UPDATE ql3.dispatches SET observe_at = claimed_at WHERE request_uid = 'free';
BEGIN;
SELECT FROM ql3_halt_dispatch('test');
SELECT claim('abandoned', 2), look('abandoned', 1);
ROLLBACK;
SELECT claim('abandoned', 1, 'other'), claim('silent', 2);
-- Nor if a failover may have lost its permit.
BEGIN;
SET LOCAL ql3.dispatch_after_promotion = allow;
INSERT INTO ql3.dispatch_lineage VALUES (tok(7), '1', 1, 1, tok(7), now());
UPDATE ql3.dispatches SET lineage = tok(7) WHERE request_uid = 'free';
SELECT claim('abandoned', 2), look('abandoned', 1);
-- For the same reason, its success causes no warning.
SELECT settle('abandoned', 1, 'succeeded');
ROLLBACK;
SELECT claim('abandoned', 2), look('abandoned', 1), claim('abandoned', 1);
SELECT ql3_dispatch_permit('free', 'abandoned', 'w', tok(1), tok(9));
SELECT ql3_dispatch_permit('free', 'abandoned', 'w', tok(2), tok(9));
-- The view predicts each result of a release.
SELECT settle('failed', 1, 'failed', 'HTTP 402'), settle('unknown', 1, 'unknown', 'HTTP 503'), settle('succeeded', 1, 'succeeded'),
       settle('overridden', 1, 'unknown'), settle('late', 1, 'failed'), settle('pruned', 1, 'unknown');
SELECT ql3_dispatch_override(id('overridden'), 'claimed', 'succeeded', 'found');
SELECT item, (SELECT obstacle FROM dispatch_attempts WHERE attempt = id(items.item)), free(item) FROM items;
SELECT ql3_dispatch_release(tok(5), 'no such attempt');
-- Neither a delayed outcome nor a repeated release affects the next attempt.
SELECT claim('failed', 2), settle('failed', 1, 'failed', 'again'), settle('failed', 1, 'unknown'), look('failed', 1);
SELECT ql3_dispatch_permit('free', 'failed', 'w', tok(2), tok(9));
SELECT settle('failed', 2, 'failed'), free('failed'), look('failed', 2);
SELECT settle('unknown', 1, 'unknown', 'again'), ql3_dispatch_reassert('free', 'unknown', 'act', '{}', 'w', tok(1), 'unknown'),
       look('unknown', 1), settle('unknown', 1, 'failed'), look('unknown', 1);
SELECT reason, before, after FROM audit WHERE action = 'release_dispatch' AND id = id('failed')::text;
UPDATE ql3.dispatches SET concluded_at = '1990-01-01' WHERE request_uid = 'free' AND item = 'pruned';
SELECT ql3_prune('10000 days') > 0;
SELECT v.* FROM items, ql3_verify() AS v WHERE v.id = id(item)::text;
-- A later success is kept as a conflict, and stops the next attempt.
SELECT claim('late', 2), settle('late', 1, 'succeeded'), settle('late', 1, 'failed'), look('late', 1), free('late');
SELECT ql3_dispatch_permit('free', 'late', 'w', tok(2), tok(9));
SELECT settle('pruned', 1, 'unknown'), look('pruned', 1), settle('pruned', 1, 'succeeded'), look('pruned', 1), claim('pruned', 2);
-- A pruned attempt is never released, not even one that a late report has put in conflict.
SELECT claim('buried', 1), ql3_dispatch_override(id('buried'), 'claimed', 'not_sent', 'found nothing');
UPDATE ql3.dispatches SET concluded_at = '1990-01-01' WHERE request_uid = 'free' AND item = 'buried';
SELECT ql3_prune('10000 days') > 0;
SELECT settle('buried', 1, 'failed'), look('buried', 1), free('buried'), claim('buried', 2);
-- A success without a permit is stored with one warning. A reasserted one has none.
SELECT claim('careless', 1), settle('careless', 1, 'succeeded'), settle('careless', 1, 'succeeded');
SELECT ql3_dispatch_reassert('free', 'lost', 'act', '{}', 'w', tok(1), 'succeeded'), settle('lost', 1, 'succeeded', 'result');
SELECT item FROM dispatch_attempts, dispatch_usage WHERE attempt = ANY (unpermitted_successes) AND request_uid = 'free';
DELETE FROM ql3.dispatches WHERE request_uid = 'free';
SELECT ql3_forget('free', 'end of the test');
