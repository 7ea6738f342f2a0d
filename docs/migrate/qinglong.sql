-- Recovery for QingLong 3 (whyour/qinglong), without the extension. Its own schema is named ql3, and it refuses to start if that
-- schema has a table, view or index that it does not know. So everything here is in a schema of its own.
--
-- Run this as the owner of its tables, and start a watcher as the same role, with a probe that can check your workers:
--
--   ql3 watch --kind attempt --view recovery.overdue_attempts --transition recovery.mark_lost --probe exec:./probe
--
-- QingLong's own recovery can keep running, because it compares the run's version. It remains responsible for attempts that never
-- started, workflow steps, cancelled runs, and the retry of a lost run.
--
-- This follows QingLong's source at commit c699c32, and is tested on tables with the same columns, not with the application.
BEGIN;
CREATE SCHEMA recovery;

-- The query is in a function, so that the view does not block QingLong's migrations.
CREATE FUNCTION recovery.list_overdue_attempts()
RETURNS TABLE (id text, run_id text, status text, created_at timestamptz, lost_at timestamptz,
               executor_type text, executor_handle text, worker_id text, pid integer)
LANGUAGE sql STABLE AS $$
  SELECT a.id::text, a.run_id::text, a.status::text, to_timestamp(a.created_at_ms / 1000.0),
         to_timestamp(coalesce(a.lease_expires_at_ms, a.created_at_ms) / 1000.0),
         a.executor_type::text, a.executor_handle::text, a.worker_id::text, a.pid
    FROM ql3.run_attempts AS a JOIN ql3.runs AS r ON r.id = a.run_id
   WHERE a.status IN ('starting', 'running') AND a.step_run_id IS NULL
     AND coalesce(a.lease_expires_at_ms, 0) <= extract(epoch FROM statement_timestamp()) * 1000
     AND r.status IN ('dispatching', 'running') AND r.execution_owner = 'runtime' AND r.cancel_requested_at_ms IS NULL $$;

CREATE VIEW recovery.overdue_attempts AS SELECT * FROM recovery.list_overdue_attempts();

-- Marks the attempt and its run as lost. Each of the two changes takes one version and one event of the run.
-- In search_path, list each schema that your triggers use, none in which untrusted roles can create objects, and pg_temp last.
CREATE FUNCTION recovery.mark_lost(judged_id text, judged_run text, judged_lost_at timestamptz, verdict text, evidence jsonb)
RETURNS boolean LANGUAGE plpgsql SET search_path = public, pg_temp AS $$
DECLARE
  code constant text := 'CLUSTER_RECOVERY_EXECUTION_NOT_RUNNING';
  summary constant text := 'A probe found that the worker is not running';
  run record;
  lost record;
  now_ms bigint := extract(epoch FROM clock_timestamp()) * 1000;
BEGIN
  IF verdict <> 'not_running' THEN
    RETURN false;
  END IF;
  SELECT * INTO run FROM ql3.runs WHERE id = judged_run FOR UPDATE NOWAIT;
  SELECT * INTO lost FROM ql3.run_attempts WHERE id = judged_id FOR UPDATE NOWAIT;
  IF NOT EXISTS (SELECT FROM recovery.overdue_attempts WHERE (id, run_id, lost_at) = (judged_id, judged_run, judged_lost_at)) THEN
    RETURN false;
  END IF;
  now_ms := greatest(now_ms, lost.created_at_ms, lost.started_at_ms, run.created_at_ms, run.started_at_ms);

  UPDATE ql3.run_attempts SET status = 'lost', finished_at_ms = now_ms, error_code = code, error_summary = summary WHERE id = lost.id;
  UPDATE ql3.runs SET status = 'lost', version = version + 2, event_sequence = event_sequence + 2, error_code = code, error_summary = summary
   WHERE id = run.id;
  INSERT INTO ql3.run_events (id, run_id, sequence, type, actor_type, actor_id, attempt_id, created_at_ms, payload)
  SELECT gen_random_uuid(), run.id, run.event_sequence + e.step, e.type, 'reconciler', 'ql3 watch', lost.id, now_ms,
         e.facts || jsonb_build_object('to_status', 'lost', 'version', run.version + e.step, 'error_code', code)
    FROM (VALUES (1, 'attempt.lost', jsonb_build_object('from_status', lost.status, 'attempt_id', lost.id, 'attempt', lost.attempt)),
                 (2, 'run.lost', jsonb_build_object('from_status', run.status))) AS e (step, type, facts);
  RAISE INFO 'job %: failed', judged_id USING ERRCODE = 'QL001';
  RETURN true;
END $$;
COMMIT;
