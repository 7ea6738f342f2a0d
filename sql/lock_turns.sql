-- A claimed batch waits in vain for a lock at most once, and its jobs take turns, in whichever sessions they are settled.
\a \t \pset null (null)
SELECT FROM topic_with_jobs('lock_turns');
\set VERBOSITY terse
SET client_min_messages = error;
-- It stands for rows that stay locked, and for busy ones that a wait obtains. The isolation test busy_row has real locks.
CREATE FUNCTION requeue(job text, text, timestamptz, text, jsonb) RETURNS boolean LANGUAGE plpgsql AS $$
DECLARE waits boolean := current_setting('lock_timeout')::interval > '20 ms';
BEGIN
  IF waits THEN RAISE INFO '% waits', job; END IF;
  IF job LIKE '% locked' OR NOT waits THEN RAISE lock_not_available; END IF;
  UPDATE t_lock_turns.jobs SET status = 'queued' WHERE id = job;
  RETURN true;
END $$;
SELECT FROM ql3_attach_source('lock_turns', 'lost', 'requeue'::regproc, max_failures => 1);
CREATE TABLE held (id text, token uuid, version bigint);
CREATE PROCEDURE claim() LANGUAGE sql AS $$
  DELETE FROM held;
  INSERT INTO held SELECT id, token, version FROM ql3_claim('A', 16, '5 min', kinds => '{lock_turns}') $$;
CREATE PROCEDURE settle_each(pattern text = '%') LANGUAGE plpgsql AS $$
DECLARE job held;
BEGIN
  FOR job IN SELECT * FROM held WHERE id LIKE pattern ORDER BY id LOOP
    PERFORM ql3_settle('lock_turns', job.id, 'A', job.token, job.version, 'not_running', '0');
    COMMIT;
  END LOOP;
END $$;
CREATE VIEW settle_all AS SELECT count(*)
  FROM (SELECT token, array_agg('lock_turns'::text) AS kinds, array_agg(id) AS ids, array_agg(version) AS versions,
               array_agg('not_running'::text) AS verdicts, array_agg(interval '0') AS delays FROM held GROUP BY token) AS batch,
       ql3_settle_page('A', token, kinds, ids, versions, verdicts, delays);

SELECT FROM list('1 locked', '2 locked', '3 busy', '4 busy', '5 locked');
CALL claim(); CALL settle_each();
CALL claim(); CALL settle_each('1%');
\c
SET search_path = t_lock_turns, ql3, public;
SET timezone = 'Asia/Kathmandu';
CALL settle_each();
CALL claim(); CALL settle_each();
-- A wait that succeeds does not use up the turn.
CALL claim(); CALL settle_each();
CALL claim(); TABLE settle_all;
CALL claim(); TABLE settle_all;
-- A job whose turn comes too late in the lease does not keep it.
CALL claim();
UPDATE run_recovery_controls SET claimed_at = claimed_at - interval '6 min' WHERE kind = 'lock_turns';
TABLE settle_all;
CALL claim(); CALL settle_each();
-- Nor do the times of a clock that has stepped back stop the waits.
UPDATE judgements SET evidence = '{"waited_at": "2999-01-01"}' WHERE kind = 'lock_turns';
CALL claim(); CALL settle_each();
SELECT id, status, failure_count FROM jobs JOIN control USING (id) ORDER BY id;

DELETE FROM run_recovery_controls WHERE kind = 'lock_turns';
DELETE FROM judgements WHERE kind = 'lock_turns';
