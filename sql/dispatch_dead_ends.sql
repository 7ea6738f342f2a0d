-- Interrupted callers, items that a promotion closed, successes that a restore lost, and acknowledged conflicts.
\a \t \pset null (null)
SELECT FROM topic('dispatch_dead_ends');
CREATE FUNCTION claim(item text, n int) RETURNS text LANGUAGE sql AS $$
SELECT concat_ws(' ', verdict, state) FROM ql3_dispatch_claim('ends', item, 'act', '{}', 'w', tok(n), '1 h') $$;
CREATE FUNCTION settle(item text, n int, outcome text, detail text DEFAULT NULL) RETURNS text LANGUAGE sql AS $$
SELECT ql3_dispatch_settle('ends', item, 'w', tok(n), outcome, detail) $$;
CREATE FUNCTION id(item text, n int DEFAULT 1) RETURNS uuid LANGUAGE sql AS $$
SELECT attempt FROM ql3_dispatch_observe('ends', item, tok(n)) $$;
CREATE FUNCTION free(item text) RETURNS text LANGUAGE plpgsql AS $$
DECLARE predicted text := (SELECT coalesce(obstacle, 'released') FROM dispatch_attempts WHERE attempt = id(free.item));
BEGIN
  RETURN ql3_dispatch_release(id(item), 'checked') || ', predicted ' || predicted;
END $$;
CREATE FUNCTION found(item text, outcome text DEFAULT 'succeeded', arguments jsonb DEFAULT '{}') RETURNS text LANGUAGE sql AS $$
SELECT ql3_dispatch_record('ends', item, 'act', arguments, outcome, 'restore') $$;
CREATE FUNCTION pass(span interval) RETURNS void LANGUAGE sql AS $$
UPDATE ql3.dispatches SET observe_at = observe_at - span WHERE request_uid = 'ends' $$;
CREATE VIEW waits AS
  SELECT item, writer_outcome, detail, round(extract(epoch FROM check_at - clock_timestamp()) / 300) * 5 AS minutes_to_check,
         attempt IN (SELECT id FROM ql3.dispatch_candidates) AS may_be_probed
    FROM dispatch_attempts WHERE request_uid = 'ends' AND writer_outcome = 'unknown' ORDER BY item;
CREATE VIEW listed AS SELECT item, attempt_no, standing FROM dispatches_open WHERE request_uid = 'ends' ORDER BY 1, 2;

-- The external system's time counts from the first report, also if the caller was overdue by then.
SELECT claim('cancelled', 1), claim('timeout', 1);
SELECT ql3_dispatch_permit('ends', 'cancelled', 'w', tok(1), tok(9));
SELECT ql3_dispatch_permit('ends', 'timeout', 'w', tok(1), tok(9));
SELECT pass('3 h');
SELECT settle('cancelled', 1, 'interrupted', 'SIGINT'), settle('timeout', 1, 'unknown', 'no response');
SELECT ql3_dispatch_reassert('ends', 'lost', 'act', '{}', 'w', tok(1), 'interrupted');
SELECT * FROM waits;
SELECT * FROM listed;
SELECT claim('cancelled', 2), free('cancelled'), free('lost');
-- Neither a repeat nor an override ends or extends the wait.
SELECT pass('30 min');
SELECT settle('cancelled', 1, 'interrupted', 'again'), settle('cancelled', 1, 'unknown', 'plain'), settle('timeout', 1, 'unknown');
SELECT * FROM waits;
BEGIN;
SELECT ql3_dispatch_override(id('cancelled'), 'claimed', 'failed', 'saw nothing');
SELECT free('cancelled');
ROLLBACK;
-- The caller's own definite outcome ends it. An ordinary unknown outcome can be released at any time.
BEGIN;
SELECT settle('cancelled', 1, 'failed');
SELECT free('cancelled'), free('timeout');
ROLLBACK;
SELECT pass('30 min');
SELECT item, may_be_probed FROM waits;
SELECT claim('cancelled', 2);
SELECT free('cancelled');
SELECT claim('cancelled', 2);
DELETE FROM ql3.dispatches WHERE request_uid = 'ends';

-- After a promotion, only a caller's not_sent without a permit becomes releasable, and only once it is confirmed.
CREATE TABLE items AS SELECT unnest('{unsent,permitted,silent,found,failed,doubted,probed,open}'::text[]) AS item;
SELECT DISTINCT claim(item, 1) FROM items;
SELECT ql3_dispatch_permit('ends', 'permitted', 'w', tok(1), tok(9));
SELECT settle('failed', 1, 'failed'), settle('doubted', 1, 'failed'), settle('open', 1, 'unknown');
SELECT ql3_dispatch_override(id('doubted'), 'failed', 'not_sent', 'guess'), ql3_dispatch_override(id('probed'), 'claimed', 'failed', 'guess');
SELECT found('failed');
BEGIN;
SELECT FROM ql3_halt_dispatch('a snapshot was restored');
SELECT found('failed');
ROLLBACK;
BEGIN;
INSERT INTO ql3.dispatch_lineage VALUES (tok(7), '1', 1, 1, tok(7), now());
UPDATE ql3.dispatches SET lineage = tok(7) WHERE request_uid = 'ends';
SELECT settle('unsent', 1, 'not_sent'), settle('permitted', 1, 'not_sent'), settle('found', 1, 'not_sent');
SELECT free('unsent');
-- A recorded success replaces a reported failure. Other outcomes and other arguments change nothing.
SELECT found('failed', 'failed'), found('failed', 'unknown');
SAVEPOINT before_error;
SELECT found('failed', arguments => '{"card": 2}');
ROLLBACK TO before_error;
SELECT item, found(item) FROM items WHERE item NOT IN ('unsent', 'permitted');
SELECT claim('failed', 2), claim('found', 2), claim('doubted', 2), found('failed');
SELECT action, before, after FROM audit WHERE id = id('failed')::text;
SELECT ql3_confirm_promotion(system_identifier, timeline, 'drained', 'test') FROM ql3_live_lineage();
SELECT item, free(item) FROM items WHERE item IN ('unsent', 'permitted', 'silent');
SELECT claim('unsent', 2);
SELECT * FROM listed;
SELECT v.* FROM items, ql3_verify() AS v WHERE v.id = id(item)::text;
ROLLBACK;
DELETE FROM ql3.dispatches WHERE request_uid = 'ends';

-- One acknowledgment covers the item. It stays closed, and a later outcome shows the conflict again.
SELECT claim('twice', 1);
SELECT ql3_dispatch_permit('ends', 'twice', 'w', tok(1), tok(9));
SELECT settle('twice', 1, 'unknown');
SELECT ql3_dispatch_acknowledge(id('twice'), 'too early'), ql3_dispatch_acknowledge(tok(5), 'no such attempt'), free('twice');
SELECT claim('twice', 2);
SELECT ql3_dispatch_permit('ends', 'twice', 'w', tok(2), tok(9));
SELECT settle('twice', 1, 'succeeded');
SELECT * FROM listed;
SELECT ql3_dispatch_acknowledge(id('twice'), 'seen'), ql3_dispatch_acknowledge(id('twice'), 'repeated');
SELECT * FROM listed WHERE standing = 'conflict';
SELECT settle('twice', 2, 'succeeded');
SELECT * FROM listed;
SELECT rule FROM ql3_verify() WHERE detail LIKE 'ends / twice:%';
SELECT ql3_dispatch_acknowledge(id('twice', 2), 'refunded');
SELECT rule FROM ql3_verify() WHERE detail LIKE 'ends / twice:%';
SELECT * FROM listed;
SELECT claim('twice', 3), free('twice');
SELECT reason, after FROM audit WHERE action = 'acknowledge_conflict' AND id IN (id('twice')::text, id('twice', 2)::text) ORDER BY event_id;
DELETE FROM ql3.dispatches WHERE request_uid = 'ends';
-- The same for a pruned attempt.
SELECT claim('pruned', 1);
SELECT ql3_dispatch_override(id('pruned'), 'claimed', 'succeeded', 'guess');
UPDATE ql3.dispatches SET concluded_at = '1990-01-01' WHERE request_uid = 'ends';
SELECT ql3_prune('10000 days') > 0;
SELECT settle('pruned', 1, 'failed');
SELECT * FROM listed;
SELECT ql3_dispatch_acknowledge(id('pruned'), 'seen');
SELECT * FROM listed;
SELECT ql3_forget('ends', 'end of the test');
