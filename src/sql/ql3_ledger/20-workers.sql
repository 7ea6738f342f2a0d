
CREATE FUNCTION ql3_ledger.check_name(what text, value text, pattern text DEFAULT NULL)
RETURNS void LANGUAGE plpgsql IMMUTABLE PARALLEL SAFE
SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  IF value IS NULL THEN
    RAISE EXCEPTION '% must not be null', what USING ERRCODE = '22004';
  ELSIF octet_length(value) NOT BETWEEN 1 AND 255 THEN
    RAISE EXCEPTION '% must have 1 to 255 bytes, not %', what, octet_length(value)
      USING ERRCODE = '22023';
  ELSIF value !~ pattern THEN
    RAISE EXCEPTION '% "%" does not match %', what, value, pattern USING ERRCODE = '22023';
  END IF;
END $$;
COMMENT ON FUNCTION ql3_ledger.check_name IS 'raise 22004 for a null and 22023 for a bad name';

CREATE FUNCTION ql3_ledger.check_lease(lease interval)
RETURNS void LANGUAGE plpgsql IMMUTABLE PARALLEL SAFE
SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  IF lease IS NULL THEN
    RAISE EXCEPTION 'lease must not be null' USING ERRCODE = '22004';
  ELSIF extract(year FROM lease) <> 0 OR extract(month FROM lease) <> 0
     OR extract(epoch FROM lease) NOT BETWEEN 1 AND 86400 THEN
    RAISE EXCEPTION 'lease % is not between 1 second and 24 hours', lease
      USING ERRCODE = '22023', HINT = 'Months are refused; a day means 24 hours.';
  END IF;
END $$;
COMMENT ON FUNCTION ql3_ledger.check_lease IS
  'raise 22004 for a null and 22023 for an execution lease outside 1 s to 24 h';

CREATE FUNCTION ql3_ledger.check_worker(worker text)
RETURNS void LANGUAGE sql IMMUTABLE PARALLEL SAFE
SET search_path = pg_catalog, pg_temp AS $$
  SELECT ql3_ledger.check_name('worker', worker, '^[A-Za-z0-9][A-Za-z0-9._:-]{0,127}$')
$$;
COMMENT ON FUNCTION ql3_ledger.check_worker IS 'raise 22004 for a null and 22023 for a bad worker name';

-- REQUIRES: the caller holds the lock of the run, so the number it takes is the next one.
CREATE FUNCTION ql3_ledger.add_event(run_id text, event text, attempt_id uuid, dedupe_key text,
                                     facts jsonb)
RETURNS void LANGUAGE plpgsql
SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  next bigint;
BEGIN
  PERFORM FROM ql3_ledger.run_events AS e
    WHERE e.run_id = add_event.run_id AND e.dedupe_key = add_event.dedupe_key;
  IF FOUND THEN
    RETURN;
  END IF;
  UPDATE ql3_ledger.runs AS r SET last_event = r.last_event + 1
    WHERE r.run_id = add_event.run_id RETURNING r.last_event INTO STRICT next;
  INSERT INTO ql3_ledger.run_events (run_id, event_number, event, attempt_id, dedupe_key, facts)
    VALUES (add_event.run_id, next, add_event.event, add_event.attempt_id, add_event.dedupe_key,
            add_event.facts);
END $$;
COMMENT ON FUNCTION ql3_ledger.add_event IS
  'Internal: appends an event while the run is locked. Does nothing if the deduplication key exists.';

-- What a worker calls.

CREATE FUNCTION ql3_ledger.create_run(run_id text)
RETURNS text LANGUAGE plpgsql SECURITY DEFINER
SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  PERFORM ql3_ledger.check_name('run_id', create_run.run_id);
  INSERT INTO ql3_ledger.runs (run_id) VALUES (create_run.run_id)
    ON CONFLICT ON CONSTRAINT runs_pkey DO NOTHING;
  IF NOT FOUND THEN
    RETURN 'exists';
  END IF;
  PERFORM ql3_ledger.add_event(create_run.run_id, 'run_created', NULL, 'run-created', '{}');
  RETURN 'created';
END $$;
COMMENT ON FUNCTION ql3_ledger.create_run IS 'Creates a pending run. Returns created or exists. Errors: 22004, 22023.';

CREATE FUNCTION ql3_ledger.start_attempt(run_id text, attempt_id uuid, worker text,
                                         lease interval DEFAULT '30 s')
RETURNS text LANGUAGE plpgsql SECURITY DEFINER
SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  run ql3_ledger.runs;
  attempt ql3_ledger.run_attempts;
  number integer;
  expires timestamptz;
BEGIN
  PERFORM ql3_ledger.check_name('run_id', start_attempt.run_id),
          ql3_ledger.check_name('attempt_id', start_attempt.attempt_id::text),
          ql3_ledger.check_worker(start_attempt.worker),
          ql3_ledger.check_lease(start_attempt.lease);
  SELECT * INTO run FROM ql3_ledger.runs AS r
    WHERE r.run_id = start_attempt.run_id FOR NO KEY UPDATE;
  IF NOT FOUND THEN
    RAISE EXCEPTION 'unknown run "%"', start_attempt.run_id
      USING ERRCODE = 'P0002', HINT = 'Call ql3_ledger.create_run first.';
  END IF;
  SELECT * INTO attempt FROM ql3_ledger.run_attempts AS a
    WHERE a.attempt_id = start_attempt.attempt_id;
  IF FOUND THEN
    IF (attempt.run_id, attempt.worker) <> (start_attempt.run_id, start_attempt.worker) THEN
      RAISE EXCEPTION 'attempt % belongs to another run or worker', start_attempt.attempt_id
        USING ERRCODE = '22023', HINT = 'Make a random uuid for every attempt.';
    END IF;
    RETURN CASE WHEN attempt.ended_at IS NULL THEN 'started' ELSE 'ended' END;
  END IF;
  IF run.status <> 'pending' THEN
    RETURN CASE WHEN run.status = 'running' THEN 'busy' ELSE 'ended' END;
  END IF;
  SELECT coalesce(max(a.attempt_number), 0) + 1 INTO number FROM ql3_ledger.run_attempts AS a
    WHERE a.run_id = start_attempt.run_id;
  expires := clock_timestamp() + start_attempt.lease;
  INSERT INTO ql3_ledger.run_attempts (attempt_id, run_id, attempt_number, worker, lease_expires_at)
    VALUES (start_attempt.attempt_id, start_attempt.run_id, number, start_attempt.worker, expires);
  UPDATE ql3_ledger.runs AS r SET status = 'running' WHERE r.run_id = start_attempt.run_id;
  PERFORM ql3_ledger.add_event(start_attempt.run_id, 'attempt_started', start_attempt.attempt_id,
    'attempt-started:' || start_attempt.attempt_id,
    jsonb_build_object('attempt_number', number, 'worker', start_attempt.worker,
                       'lease_expires_at', expires));
  RETURN 'started';
END $$;
COMMENT ON FUNCTION ql3_ledger.start_attempt IS
  'Opens the next attempt of a pending run. Returns started (also on a repeat), busy or ended. The worker must not '
  'execute anything until pass_start_barrier returns passed. Errors: 22004, 22023, P0002.';

-- The run of an attempt never changes, so it may be read before the lock of the run is taken.
CREATE FUNCTION ql3_ledger.lock_attempt(attempt_id uuid, worker text)
RETURNS ql3_ledger.run_attempts LANGUAGE plpgsql
SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  attempt ql3_ledger.run_attempts;
BEGIN
  PERFORM FROM ql3_ledger.runs AS r
    WHERE r.run_id = (SELECT a.run_id FROM ql3_ledger.run_attempts AS a
                      WHERE a.attempt_id = lock_attempt.attempt_id) FOR NO KEY UPDATE;
  SELECT * INTO attempt FROM ql3_ledger.run_attempts AS a
    WHERE a.attempt_id = lock_attempt.attempt_id AND a.worker = lock_attempt.worker
    FOR NO KEY UPDATE;
  RETURN attempt;
END $$;
COMMENT ON FUNCTION ql3_ledger.lock_attempt IS
  'lock the run, then the attempt, and return it; a null row when this worker has no such attempt';

CREATE FUNCTION ql3_ledger.pass_start_barrier(attempt_id uuid, worker text, host text, pid integer,
                                              process_start text, lease interval DEFAULT '30 s')
RETURNS text LANGUAGE plpgsql SECURITY DEFINER
SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  attempt ql3_ledger.run_attempts;
  expires timestamptz;
BEGIN
  PERFORM ql3_ledger.check_name('attempt_id', pass_start_barrier.attempt_id::text),
          ql3_ledger.check_worker(pass_start_barrier.worker),
          ql3_ledger.check_name('host', pass_start_barrier.host),
          ql3_ledger.check_name('pid', pass_start_barrier.pid::text, '^[1-9]'),
          ql3_ledger.check_name('process_start', pass_start_barrier.process_start),
          ql3_ledger.check_lease(pass_start_barrier.lease);
  attempt := ql3_ledger.lock_attempt(pass_start_barrier.attempt_id, pass_start_barrier.worker);
  IF attempt.status = 'running'
     AND (attempt.host, attempt.pid, attempt.process_start)
       = (pass_start_barrier.host, pass_start_barrier.pid, pass_start_barrier.process_start) THEN
    RETURN 'passed';
  ELSIF attempt.status IS DISTINCT FROM 'starting' THEN
    RETURN 'refused';
  END IF;
  expires := greatest(attempt.lease_expires_at, clock_timestamp() + pass_start_barrier.lease);
  UPDATE ql3_ledger.run_attempts AS a
    SET status = 'running', started_at = clock_timestamp(), lease_expires_at = expires,
        host = pass_start_barrier.host, pid = pass_start_barrier.pid,
        process_start = pass_start_barrier.process_start
    WHERE a.attempt_id = pass_start_barrier.attempt_id;
  PERFORM ql3_ledger.add_event(attempt.run_id, 'start_barrier_passed', attempt.attempt_id,
    'start-barrier-passed:' || attempt.attempt_id,
    jsonb_build_object('host', pass_start_barrier.host, 'pid', pass_start_barrier.pid,
                       'process_start', pass_start_barrier.process_start,
                       'lease_expires_at', expires));
  RETURN 'passed';
END $$;
COMMENT ON FUNCTION ql3_ledger.pass_start_barrier IS
  'Records the process that is about to execute and renews the lease. Returns passed (also on a repeat by the same '
  'process) or refused, in which case the process must not execute. Errors: 22004, 22023.';

CREATE FUNCTION ql3_ledger.heartbeat(attempt_id uuid, worker text, lease interval DEFAULT '30 s')
RETURNS text LANGUAGE plpgsql SECURITY DEFINER
SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  PERFORM ql3_ledger.check_name('attempt_id', heartbeat.attempt_id::text),
          ql3_ledger.check_worker(heartbeat.worker),
          ql3_ledger.check_lease(heartbeat.lease);
  PERFORM FROM ql3_ledger.run_attempts AS a
    WHERE a.attempt_id = heartbeat.attempt_id FOR NO KEY UPDATE;
  UPDATE ql3_ledger.run_attempts AS a
    SET lease_expires_at = greatest(a.lease_expires_at, clock_timestamp() + heartbeat.lease)
    WHERE a.attempt_id = heartbeat.attempt_id AND a.worker = heartbeat.worker
      AND a.status IN ('starting', 'running');
  RETURN CASE WHEN FOUND THEN 'renewed' ELSE 'refused' END;
END $$;
COMMENT ON FUNCTION ql3_ledger.heartbeat IS
  'Renews the execution lease, even an expired one, unless the attempt has ended. It never shortens the lease. '
  'Returns renewed or refused, in which case the worker must stop. Errors: 22004, 22023.';

CREATE FUNCTION ql3_ledger.finish_attempt(attempt_id uuid, worker text, outcome text,
                                          detail text DEFAULT NULL)
RETURNS text LANGUAGE plpgsql SECURITY DEFINER
SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  attempt ql3_ledger.run_attempts;
  facts jsonb;
BEGIN
  PERFORM ql3_ledger.check_name('attempt_id', finish_attempt.attempt_id::text),
          ql3_ledger.check_worker(finish_attempt.worker),
          ql3_ledger.check_name('outcome', finish_attempt.outcome, '^(succeeded|failed)$');
  attempt := ql3_ledger.lock_attempt(finish_attempt.attempt_id, finish_attempt.worker);
  IF attempt.status = finish_attempt.outcome THEN
    RETURN 'finished';
  ELSIF attempt.status IS NULL OR attempt.ended_at IS NOT NULL THEN
    RETURN 'refused';
  ELSIF attempt.status = 'starting' AND finish_attempt.outcome = 'succeeded' THEN
    RAISE EXCEPTION 'attempt % has not passed its start barrier and cannot have succeeded',
      finish_attempt.attempt_id USING ERRCODE = '55000';
  END IF;
  UPDATE ql3_ledger.run_attempts AS a
    SET status = finish_attempt.outcome, ended_at = clock_timestamp()
    WHERE a.attempt_id = finish_attempt.attempt_id;
  UPDATE ql3_ledger.runs AS r SET status = finish_attempt.outcome, ended_at = clock_timestamp()
    WHERE r.run_id = attempt.run_id;
  facts := jsonb_strip_nulls(jsonb_build_object('worker', attempt.worker,
                                                'detail', left(finish_attempt.detail, 512)));
  PERFORM ql3_ledger.add_event(attempt.run_id, 'attempt_' || finish_attempt.outcome,
    attempt.attempt_id, 'attempt-ended:' || attempt.attempt_id, facts);
  PERFORM ql3_ledger.add_event(attempt.run_id, 'run_' || finish_attempt.outcome,
    attempt.attempt_id, 'run-ended:' || attempt.attempt_id, facts);
  RETURN 'finished';
END $$;
COMMENT ON FUNCTION ql3_ledger.finish_attempt IS
  'Ends the attempt and its run as succeeded or failed. Returns finished (also on a repeat), or refused if it ended '
  'differently. Keeps the first 512 characters of detail. Errors: 22004, 22023, 55000.';

CREATE FUNCTION ql3_ledger.reopen_run(run_id text, reason text)
RETURNS text LANGUAGE plpgsql SECURITY DEFINER
SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  run ql3_ledger.runs;
BEGIN
  PERFORM ql3_ledger.check_name('run_id', reopen_run.run_id),
          ql3_ledger.check_name('reason', left(reopen_run.reason, 63));
  SELECT * INTO run FROM ql3_ledger.runs AS r
    WHERE r.run_id = reopen_run.run_id FOR NO KEY UPDATE;
  IF run.status = 'pending' THEN
    RETURN 'reopened';
  ELSIF run.status IS NULL OR run.status NOT IN ('failed', 'lost') THEN
    RETURN 'refused';
  END IF;
  UPDATE ql3_ledger.runs AS r SET status = 'pending', ended_at = NULL
    WHERE r.run_id = reopen_run.run_id;
  PERFORM ql3_ledger.add_event(reopen_run.run_id, 'run_reopened', NULL,
    'run-reopened:' || run.last_event,
    jsonb_build_object('was', run.status, 'reason', left(reopen_run.reason, 512),
                       'by', session_user));
  RETURN 'reopened';
END $$;
COMMENT ON FUNCTION ql3_ledger.reopen_run IS
  'Allows another attempt of a failed or lost run, which never happens automatically. Returns reopened (also if the '
  'run is already pending) or refused. Keeps the first 512 characters of reason.';
