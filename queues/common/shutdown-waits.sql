-- A liveness check that fails sends SIGTERM, as a deploy does. If a job is the cause, it would restart one worker
-- after another, and use up the 20 excused shutdowns of the jobs beside it within minutes. So from its second
-- shutdown, a job waits. The wait counts from the start of the interrupted run, so a long job that meets
-- one deploy a day never waits.

-- Like `postponed`, a row counts only while its job waits with this start time. The two are apart because
-- a reporter of 1.9.0 takes every row of `postponed` for a last attempt, and for the end of a crash loop.
CREATE TABLE IF NOT EXISTS ql3_home.shutdown_waits (
  job_id    text COLLATE "C" NOT NULL,
  job_key   text COLLATE "C" PRIMARY KEY,
  start_at  timestamptz NOT NULL
);
CREATE INDEX IF NOT EXISTS ql3_home_shutdown_waits_at ON ql3_home.shutdown_waits (start_at);

-- What change_job adds to the start of a job that is still marked as running. The adapter supplies start_of and move_start.
-- The wait is 20 to 40 s after the second shutdown, and doubles up to pg-boss's own timeout of 15 minutes.
-- Its random part separates the jobs of one worker.
CREATE OR REPLACE FUNCTION ql3_home.shutdown_wait(its_id text, evidence jsonb, death ql3_home.deaths, stop text)
RETURNS interval LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp SET enable_material = off SET jit = off AS $$
DECLARE
  wanted ql3_home.source;
  longest interval;
  wait interval;
BEGIN
  IF stop IS DISTINCT FROM 'shutdown' OR death.shutdowns < 2 OR death.failed OR evidence ? 'operator' THEN
    RETURN '0';
  END IF;
  longest := least(10 * 2 ^ death.shutdowns * interval '1 s', interval '15 min', ql3_home.last_attempt_delay());
  -- Some libraries take the start from the worker's clock, which may be ahead.
  wanted.id := its_id;
  SELECT least(lost_at - now(), '0') + longest * (1 - random() / 2) INTO wait FROM ql3_home.running_job(wanted.id);
  IF (wait >= '1 s') IS NOT TRUE THEN
    RETURN '0';
  END IF;
  DELETE FROM ql3_home.postponed WHERE job_key = death.job_id;
  INSERT INTO ql3_home.shutdown_waits VALUES (its_id, death.job_id, now())  -- the transition adds the time
      ON CONFLICT (job_key) DO UPDATE SET start_at = excluded.start_at;
  PERFORM set_config('ql3_cache.postponed', 'on', true);
  RETURN wait;
END $$;
