-- Requests to stop a worker: "ql3 requeue --stop-worker", --max-runtime, --restart-stalled and the fence.
-- The wrapper accepts a request after a renewal. Its exit record is then ordinary evidence of a death.

-- A row is kept for 30 days. It has no job if the worker was stopped for a job of another queue.
CREATE TABLE IF NOT EXISTS ql3_home.stops (
  request       uuid PRIMARY KEY DEFAULT gen_random_uuid(),
  incarnation   text COLLATE "C" NOT NULL,
  job_id        text COLLATE "C",
  run_id        text,
  lost_at       timestamptz,
  grace         interval,
  automatic     boolean NOT NULL DEFAULT false,
  requested_at  timestamptz NOT NULL DEFAULT clock_timestamp(),
  expires_at    timestamptz,  -- unless the wrapper has accepted it by then
  accepted_at   timestamptz,
  outcome       text CHECK (outcome IN ('cancelled', 'requeued', 'discarded')),
  -- The job has overrun --max-runtime before, and does not run again.
  is_last       boolean NOT NULL DEFAULT false,
  -- A stop by --restart-stalled has no job either.
  stalled_queue text,
  stalled_due   timestamptz,  -- of its oldest job
  reported_at   timestamptz,  -- to the audit log
  -- Nor has the stop of a worker that has already lost a job. It never expires. Without a fence it is
  -- cancelled from the start, and only tells "ql3 doctor" that the job may run twice.
  lost_job      text COLLATE "C"
);
UPDATE ql3_home.stops SET outcome = 'cancelled'
 WHERE NOT ql3_home.has_fence() AND lost_job IS NOT NULL AND accepted_at IS NULL AND outcome IS NULL;
CREATE INDEX IF NOT EXISTS ql3_home_stops_incarnation ON ql3_home.stops (incarnation);

DROP TRIGGER IF EXISTS ql3_guard ON ql3_home.stops;
CREATE TRIGGER ql3_guard
  BEFORE INSERT OR UPDATE OR DELETE OR TRUNCATE ON ql3_home.stops
  FOR EACH STATEMENT EXECUTE FUNCTION ql3_home.incarnation_guard();

-- The source's row for an attempt. All columns are NULL if the attempt has ended. The result type
-- is not the view's, which would keep a later attach from replacing the view.
CREATE OR REPLACE FUNCTION ql3_home.stop_attempt(
  job_id text, job_run text, job_lost_at timestamptz,
  OUT listed boolean, OUT holder text, OUT holder_state text, OUT futile boolean)
LANGUAGE plpgsql STABLE
SET search_path = pg_catalog, pg_temp SET enable_material = off SET jit = off AS $$
DECLARE
  wanted ql3_home.source;  -- %TYPE does not accept the U& form of a name
BEGIN
  wanted.id := $1;  -- of the column's type, so that an index applies
  SELECT true, job.incarnation, job.incarnation_state, ql3_home.stop_is_futile(job_id, job.incarnation)
    INTO listed, holder, holder_state, futile
    FROM ql3_home.running_job(wanted.id) AS job
   WHERE job.run_id = job_run AND job.lost_at = job_lost_at AND (SELECT ql3_home.intact(false));
END $$;

-- The workers that have taken an attempt and may still be running it, or NULL. A pool whose child has
-- ended with the job is not among them.
CREATE OR REPLACE FUNCTION ql3_home.late_workers(
  judged_id text, judged_run text, judged_lost_at timestamptz)
RETURNS text[] LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp SET jit = off AS $$
DECLARE
  attempt record;
  takers text[];
BEGIN
  IF NOT EXISTS (SELECT FROM ql3_home.incarnations WHERE released_at IS NULL) THEN
    RETURN NULL;
  END IF;
  attempt := ql3_home.stop_attempt(judged_id, judged_run, judged_lost_at);
  IF attempt.listed IS NULL OR attempt.holder_state = 'child_exited' THEN
    RETURN NULL;
  END IF;
  takers := ql3_home.attempt_takers(judged_id, attempt.holder);
  RETURN (SELECT array_agg(id) FROM ql3_home.incarnations WHERE id = ANY (takers) AND released_at IS NULL);
END $$;

-- Stops those workers, and returns them. The grace period is short, because the fence may be failing
-- a statement that all their jobs share, such as pgqueuer's heartbeat or River's batch of completions.
-- A wrapper that was presumed dead kills its worker without a request.
CREATE OR REPLACE FUNCTION ql3_home.dismiss_takers(
  judged_id text, judged_run text, judged_lost_at timestamptz, evidence jsonb)
RETURNS text[] LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp SET jit = off AS $$
DECLARE
  workers constant text[] := ql3_home.late_workers(judged_id, judged_run, judged_lost_at);
BEGIN
  IF workers IS NULL OR evidence ->> 'ended' = 'presumed' THEN
    RETURN workers;
  END IF;
  -- The process probe can see a child of Solid Queue's pool die before the wrapper reports that. No late
  -- run is left then, and the rest of the pool is healthy.
  IF evidence ?& '{host, pid, seen}' AND EXISTS (
       SELECT FROM ql3_home.incarnation_states WHERE incarnation = ALL (workers) AND incarnation_state = 'running') THEN
    RETURN NULL;
  END IF;
  IF NOT EXISTS (SELECT FROM ql3_home.stops WHERE incarnation = workers[1]) THEN
    DELETE FROM ql3_home.stops
     WHERE request IN (SELECT request FROM ql3_home.stops
                        WHERE requested_at < now() - interval '30 days' FOR UPDATE SKIP LOCKED);
  END IF;
  INSERT INTO ql3_home.stops (incarnation, lost_job, grace, outcome)
  SELECT id, judged_id, '5 seconds', CASE WHEN NOT ql3_home.has_fence() THEN 'cancelled' END
    FROM ql3_home.incarnations WHERE id = ANY (workers) AND ended_at IS NULL;
  RETURN workers;
END $$;

-- The wrapper asks this when its worker has exited, which pg-boss 10 and graphile-worker do on the fence.
CREATE OR REPLACE FUNCTION ql3_home.incarnation_fenced(tag text) RETURNS boolean
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp SET lock_timeout = '500ms' AS $$
BEGIN
  RETURN EXISTS (SELECT FROM ql3_home.stops
                  WHERE incarnation = tag || '/' || session_user::text AND lost_job IS NOT NULL AND outcome IS NULL);
END $$;

-- The wrapper calls this after each renewal, and gets the request that it must obey, if any.
--
-- A wrapper that passes idle_for can also get a stalled queue's name, with NULL for `overran`. That
-- row has no grace period while the worker is only a suspect.
CREATE OR REPLACE FUNCTION ql3_home.incarnation_stop(
  tag text, stopping boolean, idle_for interval DEFAULT NULL)
RETURNS TABLE (job text, grace_ms bigint, overran boolean) LANGUAGE plpgsql SECURITY DEFINER
SET search_path = pg_catalog, pg_temp SET lock_timeout = '500ms' AS $$
DECLARE
  me record;
  stop record;
BEGIN
  SELECT id, stoppable INTO me FROM ql3_home.incarnations
   WHERE id = tag || '/' || session_user::text AND role = session_user AND ended_at IS NULL;
  IF NOT FOUND THEN
    RETURN;
  ELSIF NOT me.stoppable THEN
    UPDATE ql3_home.incarnations SET stoppable = true WHERE id = me.id;
  END IF;

  -- A request that was accepted is checked again if the wrapper never got the reply.
  FOR stop IN
    SELECT * FROM ql3_home.stops
     WHERE incarnation = me.id AND coalesce(job_id, lost_job) IS NOT NULL AND outcome IS NULL
       AND CASE WHEN accepted_at IS NULL THEN lost_job IS NOT NULL OR expires_at > clock_timestamp()
                ELSE NOT stopping END
  LOOP
    IF stop.lost_job IS NOT NULL
       OR (ql3_home.stop_attempt(stop.job_id, stop.run_id, stop.lost_at)).holder = me.id THEN
      UPDATE ql3_home.stops SET accepted_at = clock_timestamp() WHERE request = stop.request;
      RETURN QUERY SELECT coalesce(stop.job_id, stop.lost_job),
                          (extract(epoch FROM stop.grace) * 1000)::bigint, stop.automatic;
    ELSE
      UPDATE ql3_home.stops SET accepted_at = NULL, outcome = 'cancelled'
       WHERE request = stop.request;
    END IF;
  END LOOP;

  IF ql3_home.stall_limit() IS NOT NULL AND idle_for IS NOT NULL AND NOT stopping THEN
    RETURN QUERY SELECT its_queue, CASE WHEN must_stop THEN 25000::bigint END, NULL::boolean
                   FROM ql3_home.judge_suspect(me.id, idle_for) WHERE its_queue IS NOT NULL;
  END IF;

  -- One worker can serve several queues. Its jobs in this one are not at fault either.
  IF stopping AND NOT EXISTS (SELECT FROM ql3_home.stops
                               WHERE incarnation = me.id AND accepted_at IS NOT NULL) THEN
    DELETE FROM ql3_home.stops WHERE requested_at < now() - interval '30 days';
    INSERT INTO ql3_home.stops (incarnation, accepted_at) VALUES (me.id, clock_timestamp());
  END IF;
END $$;

-- What a stop means for an attempt whose worker has died.
-- NULL: no stop concerns it.
-- named: a request names it, and the death counts as usual.
-- repeated: it has overrun --max-runtime before. A job that always hangs would otherwise stop one
-- worker for each of its attempts.
-- spared: its worker was stopped because of another job, or has exited behind a fence. The jobs of a
-- lost pod are requeued one by one, and the fence for the first must not spare the others.
CREATE OR REPLACE FUNCTION ql3_home.stop_effect_on(
  worker text, judged_id text, judged_lost_at timestamptz)
RETURNS text LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  RETURN (SELECT CASE WHEN bool_or(named AND accepted AND is_last) THEN 'repeated'
                      WHEN bool_or(named AND accepted) THEN 'named'
                      WHEN bool_or(accepted) THEN 'spared'
                      WHEN bool_or(named) THEN 'named'
                      WHEN bool_or(lost_job IS NOT NULL AND outcome IS NULL)
                      THEN (SELECT 'spared' FROM ql3_home.incarnations
                             WHERE id = worker AND how = 'exited') END
            FROM ql3_home.stops,
                 LATERAL (SELECT (job_id, lost_at) = (judged_id, judged_lost_at),
                                 accepted_at IS NOT NULL) AS stop (named, accepted)
           WHERE incarnation = worker);
END $$;

-- The same for a transition. The source must still list the attempt.
CREATE OR REPLACE FUNCTION ql3_home.stop_effect(
  judged_id text, judged_run text, judged_lost_at timestamptz)
RETURNS text LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  -- A stop precedes the verdict, so this holds for the rest of a batch.
  IF NOT EXISTS (SELECT FROM ql3_home.stops AS s
                   JOIN ql3_home.incarnations AS i ON i.id = s.incarnation
                  WHERE s.lost_job IS NULL OR s.accepted_at IS NOT NULL OR i.how = 'exited') THEN
    PERFORM set_config('ql3_cache.stops', 'none', true);
    RETURN NULL;
  END IF;
  RETURN ql3_home.stop_effect_on(
    (ql3_home.stop_attempt(judged_id, judged_run, judged_lost_at)).holder, judged_id,
    judged_lost_at);
END $$;

-- Tells "ql3 requeue" what the transition did. Needed only after a stop, or if the job has failed.
CREATE OR REPLACE FUNCTION ql3_home.note_outcome(
  judged_id text, judged_run text, judged_lost_at timestamptz, runs_again boolean)
RETURNS void LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  result constant text := CASE WHEN runs_again THEN 'requeued' ELSE 'discarded' END;
  unused constant text := set_config('ql3_transition.outcome', result, true);
BEGIN
  IF current_setting('ql3_cache.stops', true) IS DISTINCT FROM 'none' THEN
    UPDATE ql3_home.stops SET outcome = result
     WHERE (job_id, run_id, lost_at) = (judged_id, judged_run, judged_lost_at) AND outcome IS NULL;
  END IF;
END $$;

-- The oldest attempts that have overrun --max-runtime, or none while a worker is being stopped.
-- A slow dependency makes every job overrun, and must not take the whole fleet down at once. So the
-- next stop also waits for a new worker to start, or else for the limit, or an hour, to pass again.
CREATE OR REPLACE FUNCTION ql3_home.stop_overdue() RETURNS jsonb LANGUAGE plpgsql
SET search_path = pg_catalog, pg_temp SET enable_material = off SET jit = off AS $$
DECLARE
  max_runtime constant interval := (ql3_home.settings() ->> 'max_runtime_ms') || ' milliseconds';
  cutoff constant timestamptz := clock_timestamp() - max_runtime;
BEGIN
  IF max_runtime IS NULL THEN
    RETURN '[]';
  END IF;
  PERFORM FROM ql3_home.stops AS s JOIN ql3_home.incarnations AS i ON i.id = s.incarnation
   WHERE s.job_id IS NOT NULL
     AND CASE WHEN s.accepted_at IS NULL THEN s.outcome IS NULL AND s.expires_at > clock_timestamp()
              ELSE coalesce(i.ended_at, s.accepted_at + s.grace + i.lease)
                   + least(max_runtime, '1 hour') > clock_timestamp()
                   AND (i.ended_at IS NULL OR NOT EXISTS (
                          SELECT FROM ql3_home.incarnations AS successor
                           WHERE successor.role = i.role AND successor.started_at > s.accepted_at
                             AND successor.ended_at IS NULL))
         END;
  IF FOUND THEN
    RETURN '[]';
  END IF;
  -- Some queues take the start from the worker's clock, so the worker must be old enough too.
  RETURN to_jsonb(ARRAY(
    SELECT jsonb_build_object('id', job.id::text, 'run_id', job.run_id::text, 'lost_at', job.lost_at)
      FROM ql3_home.source AS job JOIN ql3_home.incarnations AS i ON i.id = job.incarnation
     WHERE job.started_at < cutoff AND i.started_at < cutoff
       AND job.incarnation_state IN ('running', 'child_missing') AND i.stoppable
       AND NOT ql3_home.stop_is_futile(job.id::text, job.incarnation)
     ORDER BY job.started_at LIMIT 1000));
END $$;

-- A worker and its other jobs, for the operator who is about to stop it.
CREATE OR REPLACE FUNCTION ql3_home.stop_plan(worker text, wanted_id text) RETURNS jsonb
LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp SET enable_material = off SET jit = off AS $$
DECLARE
  others constant text[] := ARRAY(SELECT job.id::text FROM ql3_home.source AS job
                                   WHERE job.incarnation = worker AND job.id::text <> wanted_id
                                   ORDER BY job.started_at, job.id);
BEGIN
  RETURN (SELECT jsonb_build_object('worker', id, 'host', host, 'pid', pid, 'other_jobs', others[:100],
                                    'other_count', cardinality(others)) || ql3_home.other_jobs_fate()
                 || jsonb_strip_nulls(jsonb_build_object('doubts_clean_exit', nullif(ql3_home.doubts_clean_exit(), false)))
            FROM ql3_home.incarnations WHERE id = worker);
END $$;

-- Describes an attempt's worker and, unless this is a dry run, asks its wrapper to stop it.
CREATE OR REPLACE FUNCTION ql3_home.stop_request(
  wanted_id text, wanted_run text, wanted_lost_at timestamptz, grace_period interval,
  is_automatic boolean, dry_run boolean)
RETURNS jsonb LANGUAGE plpgsql
SET search_path = pg_catalog, pg_temp SET enable_material = off SET jit = off AS $$
DECLARE
  attempt record;
  worker record;
  result text;
  earlier record;
  is_repeated boolean;
  stop record;
  reply jsonb := '{}';
BEGIN
  IF (grace_period BETWEEN '0' AND '1 hour') IS NOT TRUE THEN
    RAISE invalid_parameter_value USING MESSAGE = 'the grace period must be between 0 and 1 hour';
  END IF;
  -- Supervisors on several hosts must not each choose a worker.
  IF NOT dry_run THEN
    LOCK TABLE ql3_home.stops IN SHARE ROW EXCLUSIVE MODE;
  END IF;
  attempt := ql3_home.stop_attempt(wanted_id, wanted_run, wanted_lost_at);
  SELECT * INTO worker FROM ql3_home.incarnations WHERE id = attempt.holder;
  result := CASE WHEN attempt.listed IS NULL THEN 'stale'
                 WHEN attempt.futile THEN 'shared'
                 WHEN worker.id IS NULL THEN 'unwrapped'
                 WHEN attempt.holder_state IN ('exited', 'expired', 'child_exited')
                      OR attempt.holder_state = 'lapsed' AND ql3_home.awaits_result(attempt.holder) THEN 'dead'
                 WHEN attempt.holder_state NOT IN ('running', 'child_missing') THEN 'lapsed'
                 WHEN NOT worker.stoppable THEN 'old_wrapper'
            END;
  IF result IS NULL AND is_automatic AND NOT ql3_home.stop_overdue() @> jsonb_build_array(
       jsonb_build_object('id', wanted_id, 'run_id', wanted_run)) THEN
    result := 'stale';
  END IF;
  -- The workers that a requeue without this request would fence and stop.
  IF dry_run AND ql3_home.has_fence() THEN
    SELECT jsonb_strip_nulls(jsonb_build_object('fenced', jsonb_agg(
             ql3_home.stop_plan(id, wanted_id) || jsonb_build_object('stoppable', stoppable))))
      INTO reply
      FROM unnest(ql3_home.late_workers(wanted_id, wanted_run, wanted_lost_at)) AS late
      JOIN ql3_home.incarnations ON id = late AND ended_at IS NULL;
  END IF;
  IF result IS NOT NULL THEN
    RETURN reply || jsonb_build_object('result', result);
  END IF;

  reply := reply || '{"result": "eligible"}' || ql3_home.stop_plan(worker.id, wanted_id);
  IF dry_run THEN
    RETURN reply;
  END IF;

  DELETE FROM ql3_home.stops WHERE requested_at < now() - interval '30 days';

  -- The count starts again when an operator retries a job that has failed or was left to them.
  SELECT s.is_last, s.outcome INTO earlier FROM ql3_home.stops AS s
   WHERE is_automatic AND s.job_id = wanted_id AND s.automatic AND s.accepted_at IS NOT NULL
     AND s.lost_at <> wanted_lost_at
     AND ql3_home.counts_as_overrun(wanted_id, s.lost_at, s.requested_at, s.outcome)
   ORDER BY s.requested_at DESC LIMIT 1;
  is_repeated := FOUND AND (earlier.outcome IS NULL OR earlier.outcome = 'requeued' AND NOT earlier.is_last);
  -- River and Solid Queue return a job to the queue on SIGTERM, and ql3 would never get to fail it.
  IF is_repeated AND earlier.outcome IS NULL THEN
    grace_period := '0';
  END IF;

  INSERT INTO ql3_home.stops
         (incarnation, job_id, run_id, lost_at, grace, automatic, is_last, expires_at)
  VALUES (worker.id, wanted_id, wanted_run, wanted_lost_at, grace_period, is_automatic, is_repeated,
          clock_timestamp() + greatest(worker.lease, '30 seconds'))
  RETURNING request INTO stop;
  RETURN reply || jsonb_build_object('result', 'requested', 'request', stop.request);
END $$;

-- How far a request has come. It is one statement, so that a requeue cannot pass for a finished job.
CREATE OR REPLACE FUNCTION ql3_home.stop_progress(wanted uuid) RETURNS text
LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp SET enable_material = off SET jit = off AS $$
BEGIN
  RETURN (
    SELECT CASE WHEN s.outcome IS NOT NULL THEN s.outcome
                WHEN job.has_ended AND s.accepted_at IS NULL THEN 'cancelled'
                WHEN job.has_ended THEN 'finished'
                WHEN i.ended_at IS NOT NULL THEN 'stopped'
                WHEN s.accepted_at IS NOT NULL THEN 'stopping'
                WHEN s.expires_at < clock_timestamp() THEN 'expired'
                ELSE 'requested'
           END
      FROM ql3_home.stops AS s
      LEFT JOIN ql3_home.incarnations AS i ON i.id = s.incarnation,
           ql3_home.stop_attempt(s.job_id, s.run_id, s.lost_at) AS attempt,
           -- The source does not list a job during its crash delay, but its worker still has it.
           LATERAL (SELECT CASE WHEN attempt.listed THEN false
                                WHEN s.job_id IN (SELECT ql3_home.jobs_of(ARRAY[s.incarnation], '{}'))
                                THEN s.job_id IN (SELECT id::text FROM ql3_home.source)
                                ELSE true END) AS job (has_ended)
     WHERE s.request = wanted);
END $$;

-- The extension and "ql3 watch" find this function by the transition's name, and call it as its
-- owner. They check privileges, pauses and parked jobs, and write the audit event.
CREATE OR REPLACE FUNCTION ql3_home.requeue_stop(call jsonb) RETURNS jsonb
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  IF call ? 'time_stalls' THEN
    RETURN ql3_home.time_stalls();
  ELSIF call ? 'prune_more' THEN
    RETURN '{"result": "prune_more"}';
  END IF;
  CASE call ->> 'action'
    WHEN 'overdue' THEN
      RETURN ql3_home.upkeep();
    WHEN 'progress' THEN
      RETURN jsonb_build_object('result', ql3_home.stop_progress((call ->> 'request')::uuid));
    WHEN 'check', 'request', 'automatic' THEN
      -- pg-boss fails its running jobs 30 seconds after SIGTERM, and charges each an attempt.
      RETURN ql3_home.stop_request(
        call ->> 'id', call ->> 'run_id', (call ->> 'lost_at')::timestamptz,
        coalesce((call ->> 'grace')::interval, '25 seconds'),
        call ->> 'action' = 'automatic', call ->> 'action' = 'check');
  END CASE;
END $$;
