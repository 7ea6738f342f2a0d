-- ql3_settle takes a probe's verdict, applies its rules, and ends the claim whatever happens.
\a \t \pset null (null)
SELECT FROM topic_with_jobs('verdicts');
\set VERBOSITY sqlstate
-- It ignores the verdict, and is strict. The job's memo selects a fault.
CREATE FUNCTION requeue(job text, text, timestamptz, verdict text, evidence jsonb) RETURNS boolean STRICT LANGUAGE plpgsql AS $$
DECLARE fault text := (SELECT memo FROM t_verdicts.jobs WHERE id = job);
BEGIN
  IF fault = 'keep' THEN RETURN true; END IF;
  UPDATE t_verdicts.jobs SET status = 'queued', memo = verdict || ' ' || evidence WHERE id = job;
  IF fault = 'raise' THEN RAISE check_violation; END IF;
  IF fault = 'sleep' THEN PERFORM pg_sleep(60); END IF;
  IF fault = 'defer' THEN INSERT INTO t_verdicts.events VALUES (job); END IF;
  IF fault = 'immediate' THEN SET CONSTRAINTS ALL IMMEDIATE; END IF;
  IF fault = 'wait' THEN PERFORM set_config('ql3_transition.outcome', 'waiting', true); RETURN false; END IF;
  RETURN fault IS DISTINCT FROM 'decline';
END $$;
SELECT FROM ql3_attach_source('verdicts', 'lost', 'requeue'::regproc, max_failures => 3);
CREATE TABLE events (job text REFERENCES jobs ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED);
CREATE TABLE held (id text, token uuid, version bigint);
CREATE TABLE asked (n serial, id text, verdict text, version bigint, next_owner text);
CREATE FUNCTION claim() RETURNS text LANGUAGE sql AS $$
  DELETE FROM held;
  DELETE FROM asked;
  INSERT INTO held SELECT id, token, version FROM ql3_claim('A', 16, '5 min', kinds => '{verdicts}');
  SELECT string_agg(id, ',' ORDER BY id) FROM held $$;
CREATE FUNCTION settle(job text, verdict text, delay interval = '0', note text = NULL) RETURNS text LANGUAGE sql AS $$
  SELECT ql3_settle('verdicts', id, 'A', token, version, verdict, delay, note) FROM held WHERE id = job $$;
-- add() collects the arguments of one ql3_settle_page, and `batch` makes the call.
CREATE FUNCTION add(job text, verdict text, wrong_version bigint = NULL, next_owner text = NULL) RETURNS void LANGUAGE sql AS $$
  INSERT INTO asked (id, verdict, version, next_owner)
  SELECT id, verdict, coalesce(wrong_version, version), next_owner FROM held WHERE id = job $$;
CREATE VIEW batch AS SELECT id, result
  FROM (SELECT array_agg('verdicts'::text) AS kinds, array_agg(id ORDER BY n) AS ids, array_agg(version ORDER BY n) AS versions,
               array_agg(verdict ORDER BY n) AS verdicts, array_agg(next_owner ORDER BY n) AS owners,
               array_agg(CASE WHEN verdict <> 'manual' THEN interval '0' END ORDER BY n) AS delays
          FROM asked) AS a,
       ql3_settle_page('A', (SELECT token FROM held LIMIT 1), kinds, ids, versions, verdicts, delays, NULL, owners);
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

-- A transition that reports a change but leaves its job listed counts a failure at once.
SELECT FROM list('kept', 'requeued');
UPDATE jobs SET memo = 'keep' WHERE id = 'kept';
SELECT claim();
SELECT settle('kept', 'not_running'), settle('requeued', 'not_running');
SELECT id, state, failure_count FROM control WHERE id IN ('kept', 'requeued') ORDER BY id;
DELETE FROM jobs;

-- The default delays.
SELECT FROM list('old', 'unsure');
SELECT claim();
SELECT settle('old', 'running', NULL), settle('unsure', 'unknown', NULL);
SELECT id, round(extract(epoch FROM next_claim_at - judged_at))
  FROM run_recovery_controls JOIN judgements USING (kind, id) WHERE kind = 'verdicts' AND id IN ('old', 'unsure') ORDER BY id;
DELETE FROM jobs;

-- One batch with every result. An error or a timeout affects only its own job.
SELECT FROM list('a slow', 'b dead', 'c raises', 'd declines', 'e restarted', 'f restarted', 'g twice', 'h manual', 'i twice');
UPDATE jobs SET memo = 'sleep' WHERE id = 'a slow';
UPDATE jobs SET memo = 'raise' WHERE id = 'c raises';
UPDATE jobs SET memo = 'decline' WHERE id = 'd declines';
SELECT claim();
UPDATE jobs SET run_id = 'next' WHERE id LIKE '% restarted';
SELECT FROM add('a slow', 'not_running');
SELECT FROM add('b dead', 'not_running');
SELECT FROM add('c raises', 'not_running');
SELECT FROM add('d declines', 'not_running');
SELECT FROM add('e restarted', 'not_running');
SELECT FROM add('f restarted', 'running');
SELECT FROM add('g twice', 'running');
SELECT FROM add('g twice', 'not_running');
SELECT FROM add('h manual', 'manual');
SELECT FROM add('i twice', 'not_running', wrong_version => 2);
SELECT FROM add('i twice', 'not_running');
SET ql3.transition_timeout = '1100 ms';
TABLE batch;
TABLE batch;
SELECT id, status, state, failure_count FROM jobs JOIN control USING (id) ORDER BY id;
TABLE past;
DELETE FROM jobs;

-- Two timeouts end a call. In the next one, the slow jobs run last.
SELECT FROM list('1 slow', '2 slow', '3 dead', '4 dead');
UPDATE jobs SET memo = 'sleep' WHERE id LIKE '% slow';
SET ql3.transition_timeout = '400 ms';
SELECT claim();
SELECT FROM held, add(id, 'not_running');
TABLE batch ORDER BY id;
SELECT claim();
SELECT FROM held, add(id, 'not_running');
TABLE batch ORDER BY id \g /dev/null
SELECT id, status FROM jobs ORDER BY id;
RESET ql3.transition_timeout;
DELETE FROM jobs;

-- In a transaction block, a transition can neither meet a deferred constraint nor make it immediate. That is the
-- caller's mistake, and no failure of the job.
SELECT FROM list('defer', 'immediate');
UPDATE jobs SET memo = id;
SELECT claim();
BEGIN;
SELECT settle('defer', 'not_running');
SELECT token, version FROM held WHERE id = 'immediate' \gset
SELECT result FROM ql3_conclude_page('A', :'token', '{verdicts}', '{immediate}', ARRAY[:version], '{not_running}', ARRAY['{}'::jsonb]);
COMMIT;
TABLE past;
SELECT claim() \g /dev/null
SELECT token, version FROM held WHERE id = 'defer' \gset
SELECT ql3_settle('verdicts', 'defer', 'A', :'token', :version, 'not_running');
DELETE FROM jobs;

-- next_owners leaves a job to the supervisor of its host. Only the one that cannot tell for its own host counts a failure.
SELECT FROM list('at B', 'at A', 'alive at A', 'fails at A', 'odd host');
UPDATE jobs SET memo = 'raise' WHERE id = 'fails at A';
SELECT claim();
SELECT FROM add('at B', 'unknown', next_owner => 'B');
SELECT FROM add('at A', 'unknown', next_owner => 'A');
SELECT FROM add('alive at A', 'running', next_owner => 'A');
SELECT FROM add('fails at A', 'not_running', next_owner => 'A');
SELECT FROM add('odd host', 'unknown', next_owner => 'no host''s name');
TABLE batch;
SELECT id, owner, failure_count FROM jobs JOIN control USING (id) ORDER BY id;
SELECT id FROM ql3_claim('B:1', kinds => '{verdicts}');
DELETE FROM jobs;

-- A transition can ask its job to wait, which is no failure. That does not extend to the next job that it declines.
SELECT FROM list('1 waits', '2 declines');
UPDATE jobs SET memo = CASE id WHEN '1 waits' THEN 'wait' ELSE 'decline' END;
SELECT claim();
SELECT FROM held, add(id, 'not_running');
TABLE batch ORDER BY id;
TABLE past;
DELETE FROM jobs WHERE id = '2 declines';
SELECT claim();
SELECT ql3_conclude('verdicts', id, 'A', token, version, 'not_running', '{}') FROM held;
TABLE past;
SELECT next_claim_at - judged_at FROM run_recovery_controls JOIN judgements USING (kind, id) WHERE id = '1 waits';
SELECT state FROM ql3_jobs('verdicts');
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

SELECT rule, id FROM ql3_verify() WHERE kind = 'verdicts';
DELETE FROM run_recovery_controls WHERE kind = 'verdicts';
DELETE FROM judgements WHERE kind = 'verdicts';
DELETE FROM supervisor_presence WHERE kind = 'verdicts';
