
-- Two releases call themselves 1.0.0. This file brings the catalog of the first (commit 87f8893) to that of the second
-- (27dd514): lost_runs.run_id identifies the attempt, and the transitions take the incident as arguments.
DO $first_release$
BEGIN
  IF to_regprocedure('ql3_ledger.run_lost(text, text, jsonb)') IS NULL THEN
    RETURN;
  END IF;

  PERFORM ql3_update.set_aside('ql3_ledger.lost_runs');
  CREATE VIEW ql3_ledger.lost_runs AS
    SELECT a.run_id AS id, a.attempt_id AS run_id,
           (SELECT r.status FROM ql3_ledger.runs AS r WHERE r.run_id = a.run_id) AS status,
           (SELECT r.created_at FROM ql3_ledger.runs AS r WHERE r.run_id = a.run_id) AS created_at,
           a.lease_expires_at AS lost_at,
           a.attempt_id, a.attempt_number, a.status AS attempt_status, a.revision, a.worker, a.host,
           a.pid, a.process_start, a.started_at
    FROM ql3_ledger.run_attempts AS a
    WHERE a.status IN ('starting', 'running') AND a.lease_expires_at <= statement_timestamp();
  PERFORM ql3_update.rebind_user_views();
  DROP VIEW ql3_update.lost_runs;

  DROP FUNCTION ql3_ledger.run_lost, ql3_ledger.attempt_lost, ql3_ledger.mark_lost;
END $first_release$;

CREATE OR REPLACE FUNCTION ql3_ledger.mark_lost(kind text, judged_attempt uuid, judged_lost_at timestamptz, verdict text, evidence jsonb)
RETURNS boolean LANGUAGE plpgsql
SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  target_run text;
  run ql3_ledger.runs;
  attempt ql3_ledger.run_attempts;
  facts jsonb;
BEGIN
  IF verdict IS NULL THEN
    RAISE EXCEPTION 'verdict must not be null' USING ERRCODE = '22004';
  ELSIF verdict NOT IN ('not_running', 'lost') THEN
    RAISE EXCEPTION 'verdict "%" does not move a % to lost', verdict, kind
      USING ERRCODE = '22023', HINT = 'Only not_running and lost do.';
  END IF;
  -- the run of an attempt never changes, so the look-up needs no lock
  SELECT a.run_id INTO target_run FROM ql3_ledger.run_attempts AS a WHERE a.attempt_id = judged_attempt;
  SELECT * INTO run FROM ql3_ledger.runs AS r WHERE r.run_id = target_run FOR NO KEY UPDATE;
  IF run.status IS DISTINCT FROM 'running' THEN
    RETURN false;
  END IF;
  SELECT * INTO attempt FROM ql3_ledger.run_attempts AS a WHERE a.attempt_id = judged_attempt FOR NO KEY UPDATE;
  -- a heartbeat that came meanwhile moved the lease: another incident
  IF attempt.status NOT IN ('starting', 'running') OR attempt.lease_expires_at IS DISTINCT FROM judged_lost_at THEN
    RETURN false;
  END IF;
  facts := jsonb_build_object(
    'judged', kind, 'verdict', verdict, 'attempt_number', attempt.attempt_number,
    'attempt_status', attempt.status, 'revision', attempt.revision, 'worker', attempt.worker,
    'lease_expires_at', attempt.lease_expires_at, 'started_at', attempt.started_at,
    'host', attempt.host, 'pid', attempt.pid, 'process_start', attempt.process_start);
  UPDATE ql3_ledger.run_attempts AS a SET status = 'lost', ended_at = clock_timestamp()
    WHERE a.attempt_id = attempt.attempt_id;
  UPDATE ql3_ledger.runs AS r SET status = 'lost', ended_at = clock_timestamp()
    WHERE r.run_id = target_run;
  PERFORM ql3_ledger.add_event(target_run, 'attempt_lost', attempt.attempt_id,
    'attempt-lost:' || attempt.attempt_id, facts || jsonb_build_object('evidence', evidence));
  PERFORM ql3_ledger.add_event(target_run, 'run_lost', attempt.attempt_id,
    'run-lost:' || attempt.attempt_id, facts);
  RETURN true;
END $$;

CREATE OR REPLACE FUNCTION ql3_ledger.run_lost(judged_id text, judged_run text, judged_lost_at timestamptz, verdict text, evidence jsonb)
RETURNS boolean LANGUAGE sql
SET search_path = pg_catalog, pg_temp AS $$
  SELECT ql3_ledger.mark_lost('run', judged_run::uuid, judged_lost_at, verdict, evidence)
$$;

CREATE OR REPLACE FUNCTION ql3_ledger.attempt_lost(judged_id text, judged_run text, judged_lost_at timestamptz, verdict text, evidence jsonb)
RETURNS boolean LANGUAGE sql
SET search_path = pg_catalog, pg_temp AS $$
  SELECT ql3_ledger.mark_lost('attempt', judged_id::uuid, judged_lost_at, verdict, evidence)
$$;
