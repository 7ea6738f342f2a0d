-- ql3_settle takes a probe's verdict, applies its rules, and ends the claim whatever happens.
\a \t \pset null (null)
SELECT FROM topic_with_jobs('verdicts');
\set VERBOSITY sqlstate
-- It ignores the verdict, and is strict. The job's memo selects a fault.
CREATE FUNCTION requeue(job text, text, timestamptz, verdict text, evidence jsonb) RETURNS boolean STRICT LANGUAGE plpgsql AS $$
DECLARE fault text := (SELECT memo FROM t_verdicts.jobs WHERE id = job);
BEGIN
  UPDATE t_verdicts.jobs SET status = 'queued', memo = verdict || ' ' || evidence WHERE id = job;
  IF fault = 'raise' THEN RAISE check_violation; END IF;
  IF fault = 'sleep' THEN PERFORM pg_sleep(60); END IF;
  RETURN fault IS DISTINCT FROM 'decline';
END $$;
SELECT FROM ql3_attach_source('verdicts', 'lost', 'requeue'::regproc, max_failures => 3);
CREATE TABLE held (id text, token uuid, version bigint);
CREATE FUNCTION claim() RETURNS text LANGUAGE sql AS $$
  DELETE FROM held;
  INSERT INTO held SELECT id, token, version FROM ql3_claim('A', 16, '5 min', kinds => '{verdicts}');
  SELECT string_agg(id, ',' ORDER BY id) FROM held $$;
CREATE FUNCTION settle(job text, verdict text, delay interval = '0', note text = NULL) RETURNS text LANGUAGE sql AS $$
  SELECT ql3_settle('verdicts', id, 'A', token, version, verdict, delay, note) FROM held WHERE id = job $$;
CREATE VIEW past AS SELECT id, verdict, result, note, failure_count, times FROM history
  WHERE kind = 'verdicts' AND id IN (SELECT id FROM jobs) ORDER BY id, judgement_id;

-- An idle supervisor is seen, without a write. Only the last four are kept.
SELECT count(*) FROM supervisors WHERE kind = 'verdicts';
BEGIN;
SELECT count(*) FROM generate_series(1, 5) AS n, ql3_claim('idle-' || n, 1, '5 min', kinds => '{verdicts}');
SELECT pg_current_xact_id_if_assigned();
COMMIT;
SELECT owner, probe, running FROM supervisors WHERE kind = 'verdicts' ORDER BY owner;
-- A heartbeat takes precedence, so a clean stop shows at once.
SELECT FROM ql3_heartbeat('idle-5:suffix', 'verdicts', 'mine', stopped => true);
SELECT owner, probe, running FROM supervisors WHERE kind = 'verdicts' AND owner >= 'idle-5';

-- running is never a failure. unknown is one, whatever its note says. An unchanged result adds no history row.
SELECT FROM list('live', 'odd', 'bad');
UPDATE jobs SET memo = 'raise' WHERE id = 'bad';
\set round 'SELECT settle(''live'', ''running''), settle(''odd'', ''unknown'', note => ''running''), settle(''bad'', ''not_running'')'
SELECT claim(); :round;
SELECT id, state, reason FROM ql3_jobs('verdicts');
SELECT claim(); :round;
SELECT claim(); :round;
-- A repeat gets the same results, and another verdict is fenced.
:round;
SELECT settle('live', 'not_running'), settle('live', 'retry', '0', 'running');
TABLE past;
SELECT claim();
SELECT settle('live', 'not_running', NULL, 'no process "7"');
SELECT settle('live', 'not_running', NULL, 'no process "7"');
SELECT id, status, memo FROM jobs ORDER BY id;
DELETE FROM jobs;

-- The default delays.
SELECT FROM list('old', 'unsure');
SELECT claim();
SELECT settle('old', 'running', NULL), settle('unsure', 'unknown', NULL);
SELECT id, round(extract(epoch FROM next_claim_at - judged_at))
  FROM run_recovery_controls JOIN judgements USING (kind, id) WHERE kind = 'verdicts' AND id IN ('old', 'unsure') ORDER BY id;
DELETE FROM jobs;

-- One batch with every result. An error or a timeout affects only its own job.
SELECT FROM list('a', 'b', 'c', 'd', 'e', 'f', 'g', 'h', 'i');
UPDATE jobs SET memo = CASE id WHEN 'a' THEN 'sleep' WHEN 'c' THEN 'raise' WHEN 'd' THEN 'decline' END;
SELECT claim();
UPDATE jobs SET run_id = 'next' WHERE id IN ('e', 'f');
SET ql3.transition_timeout = '1100 ms';
PREPARE batch AS SELECT id, result FROM ql3_settle_page('A', (SELECT token FROM held LIMIT 1), array_fill('verdicts'::text, '{11}'),
  '{a,b,c,d,e,f,g,g,h,i,i}', '{1,1,1,1,1,1,1,1,1,2,1}',
  '{not_running,not_running,not_running,not_running,not_running,running,running,not_running,manual,not_running,not_running}');
EXECUTE batch;
EXECUTE batch;
RESET ql3.transition_timeout;
SELECT id, status, state, failure_count FROM jobs JOIN control USING (id) ORDER BY id;
TABLE past;
DELETE FROM jobs;

-- The claim also ends if the transition cannot run at all.
SELECT FROM list('paused', 'no view', 'no function', 'no transition', 'detached');
SELECT claim();
SELECT ql3_pause('verdicts', 'test'), settle('paused', 'not_running'), ql3_resume('verdicts', 'test');
ALTER VIEW lost RENAME TO moved;
SELECT settle('no view', 'not_running');
ALTER VIEW moved RENAME TO lost;
DROP FUNCTION requeue;
SELECT settle('no function', 'not_running');
SELECT FROM ql3_detach_source('verdicts');
SELECT settle('detached', 'not_running');
SELECT FROM ql3_attach_source('verdicts', 'lost');
SELECT settle('no transition', 'not_running');
SELECT id, status, state, failure_count FROM jobs JOIN control USING (id) ORDER BY id;
TABLE past;

-- A dead caller is no outcome of its dispatch.
BEGIN;
SELECT verdict FROM ql3_dispatch_claim('verdicts', 'mail', 'send', '{}', 'A', tok(1));
UPDATE dispatches SET observe_at = '2026-01-01' WHERE request_uid = 'verdicts';
SELECT id, version FROM ql3_claim('A', 1, '5 min', tok(2), '{dispatch}') \gset
UPDATE run_recovery_controls SET claim_mark = 0 WHERE id = :'id';
SELECT ql3_settle('dispatch', :'id', 'A', tok(2), :version, 'not_running');
SELECT state, judged_outcome FROM dispatches WHERE request_uid = 'verdicts';
ROLLBACK;

SELECT FROM ql3_settle_page('A', tok(3), '{verdicts}', '{a}', '{1}', '{unknown}', NULL, NULL, '{B}');
SELECT rule, id FROM ql3_verify() WHERE kind = 'verdicts';
DELETE FROM run_recovery_controls WHERE kind = 'verdicts';
DELETE FROM judgements WHERE kind = 'verdicts';
DELETE FROM supervisor_presence WHERE kind = 'verdicts';
