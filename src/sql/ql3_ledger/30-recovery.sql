
-- The sources. Only the attempts are read by range, so one index scan serves a batch under any statistics.

CREATE VIEW ql3_ledger.lost_attempts AS
  SELECT a.attempt_id AS id, a.run_id, a.status, a.created_at, a.lease_expires_at AS lost_at,
         a.attempt_id, a.attempt_number, a.status AS attempt_status, a.revision, a.worker, a.host,
         a.pid, a.process_start, a.started_at
  FROM ql3_ledger.run_attempts AS a
  WHERE a.status IN ('starting', 'running') AND a.lease_expires_at <= statement_timestamp();

-- A run survives its attempts, so the attempt identifies the incident.
CREATE VIEW ql3_ledger.lost_runs AS
  SELECT a.run_id AS id, a.attempt_id AS run_id,
         (SELECT r.status FROM ql3_ledger.runs AS r WHERE r.run_id = a.run_id) AS status,
         (SELECT r.created_at FROM ql3_ledger.runs AS r WHERE r.run_id = a.run_id) AS created_at,
         a.lease_expires_at AS lost_at,
         a.attempt_id, a.attempt_number, a.status AS attempt_status, a.revision, a.worker, a.host,
         a.pid, a.process_start, a.started_at
  FROM ql3_ledger.run_attempts AS a
  WHERE a.status IN ('starting', 'running') AND a.lease_expires_at <= statement_timestamp();

COMMENT ON VIEW ql3_ledger.lost_attempts IS
  'The source of kind attempt: open attempts whose execution lease has expired.';
COMMENT ON VIEW ql3_ledger.lost_runs IS
  'The source of kind run: runs whose open attempt has an expired lease. id is the run, and run_id is the attempt.';

-- The transitions.

-- Two supervisors may have claimed the run and its attempt at the same time. The run's lock serializes them, and the
-- second finds the run lost and returns false.
CREATE FUNCTION ql3_ledger.mark_lost(kind text, judged_attempt uuid, judged_lost_at timestamptz, verdict text, evidence jsonb)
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
COMMENT ON FUNCTION ql3_ledger.mark_lost IS
  'Marks a run and its open attempt as lost and writes two events, unless they changed after the check.';

CREATE FUNCTION ql3_ledger.run_lost(judged_id text, judged_run text, judged_lost_at timestamptz, verdict text, evidence jsonb)
RETURNS boolean LANGUAGE sql
SET search_path = pg_catalog, pg_temp AS $$
  SELECT ql3_ledger.mark_lost('run', judged_run::uuid, judged_lost_at, verdict, evidence)
$$;
COMMENT ON FUNCTION ql3_ledger.run_lost IS
  'The transition of kind run. Returns true if it marked the run and attempt as lost, or false if the check is '
  'stale. Errors: 22004, 22023.';

CREATE FUNCTION ql3_ledger.attempt_lost(judged_id text, judged_run text, judged_lost_at timestamptz, verdict text, evidence jsonb)
RETURNS boolean LANGUAGE sql
SET search_path = pg_catalog, pg_temp AS $$
  SELECT ql3_ledger.mark_lost('attempt', judged_id::uuid, judged_lost_at, verdict, evidence)
$$;
COMMENT ON FUNCTION ql3_ledger.attempt_lost IS
  'The transition of kind attempt. Returns true if it marked the run and attempt as lost, or false if the check is '
  'stale. Errors: 22004, 22023.';
