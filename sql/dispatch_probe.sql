-- After a caller's unknown, the provider has until check_at. Until then, a probe can record only a success.
\a \t \pset null (null)
SELECT FROM topic('dispatch_probe');
CREATE FUNCTION report(item text, outcome text) RETURNS text LANGUAGE sql AS $$
  SELECT ql3_dispatch_claim('probe', item, 'act', '{}', 'w', tok(1), '4 min');
  SELECT ql3_dispatch_settle('probe', item, 'w', tok(1), outcome) WHERE outcome IS NOT NULL $$;
CREATE TABLE held (item text, id text, token uuid, version bigint, age interval);
CREATE FUNCTION claim_after(pause interval) RETURNS TABLE (item text, age_in_minutes int) LANGUAGE sql AS $$
  UPDATE dispatches SET observe_at = observe_at - pause WHERE request_uid = 'probe';
  UPDATE run_recovery_controls SET next_claim_at = next_claim_at - pause, due_at = due_at - pause WHERE run_id = 'probe';
  DELETE FROM held;
  INSERT INTO held SELECT source ->> 'item', id, token, version, (source ->> 'age')::interval
    FROM ql3_claim('A', 16, '5 min', kinds => '{dispatch}');
  SELECT item, extract(minute FROM age)::int FROM held ORDER BY item $$;
CREATE FUNCTION conclude(text, verdict text) RETURNS text LANGUAGE sql AS $$
  SELECT ql3_conclude('dispatch', id, 'A', token, version, verdict) FROM held WHERE item = $1 $$;
CREATE FUNCTION conclude_page(text, verdict text) RETURNS text LANGUAGE sql AS $$
  SELECT result FROM held AS h, ql3_conclude_page('A', token, '{dispatch}', ARRAY[h.id], ARRAY[version], ARRAY[verdict]) WHERE item = $1 $$;
CREATE FUNCTION settle(text, verdict text) RETURNS text LANGUAGE sql AS $$
  SELECT ql3_settle('dispatch', id, 'A', token, version, verdict) FROM held WHERE item = $1 $$;
CREATE VIEW shown AS SELECT a.item, a.state, c.failure_count, c.next_claim_at = a.check_at AS due_at_check
  FROM dispatch_attempts AS a JOIN run_recovery_controls AS c ON c.id = a.attempt::text WHERE request_uid = 'probe' ORDER BY item;

SELECT report(item, 'unknown') FROM unnest('{arrived,missing,slow probe,unclear,unreachable}'::text[]) AS item;
SELECT report('cancelled', 'interrupted'), report('silent', NULL);
SELECT * FROM claim_after('1 min');
SELECT conclude('arrived', 'succeeded'), conclude('missing', 'failed'), conclude_page('unclear', 'unknown'), settle('unreachable', 'unknown');
SELECT conclude('missing', 'failed'), conclude_page('unclear', 'unknown');
-- check_at passes between the claim and the verdict, so the probe may have run before it.
UPDATE dispatches SET observe_after = extract(epoch FROM statement_timestamp() - observe_at) * 1e6 WHERE item = 'slow probe';
SELECT conclude('slow probe', 'failed');
TABLE shown;

SELECT * FROM claim_after('4 min');
SELECT conclude('missing', 'failed'), conclude_page('unclear', 'unknown'), settle('unreachable', 'unknown');
SELECT conclude(item, 'failed') FROM unnest('{cancelled,silent,slow probe}'::text[]) AS item;
TABLE shown;

-- No time limit applies to a program that ql3 dispatch left running. Only an operator can record its failure.
DELETE FROM run_recovery_controls WHERE run_id = 'probe';
DELETE FROM dispatches WHERE request_uid = 'probe';
SELECT report(item, NULL), ql3_dispatch_settle('probe', item, 'w', tok(1), 'interrupted', './pay still runs as process 7')
  FROM unnest('{paid,unclear,unpaid,unreachable}'::text[]) AS item;
SELECT count(*) FROM claim_after('1 day');
SELECT conclude('paid', 'failed'), conclude_page('unclear', 'unknown'), conclude_page('unpaid', 'failed'), settle('unreachable', 'unknown');
SELECT item, state, failure_count FROM shown;
-- It is checked once in each observe_after.
SELECT count(*) FROM claim_after('1 min');
SELECT count(*) FROM claim_after('3 min');
SELECT conclude('paid', 'succeeded'), conclude('unclear', 'not_sent'), conclude('unpaid', 'failed');
SELECT ql3_dispatch_override(id::uuid, 'claimed', 'failed', 'the program has ended') FROM held WHERE item = 'unpaid';
SELECT item, state, failure_count FROM shown;

DELETE FROM run_recovery_controls WHERE run_id = 'probe';
DELETE FROM judgements WHERE run_id = 'probe';
DELETE FROM dispatches WHERE request_uid = 'probe';
