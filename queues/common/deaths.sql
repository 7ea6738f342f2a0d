-- How many workers each job has lost. A row is kept for 30 days after the job's last death.
CREATE TABLE IF NOT EXISTS @home@.@prefix@_deaths (
  job_id  text COLLATE "C" PRIMARY KEY,
  deaths  integer NOT NULL,
  failed  boolean NOT NULL,
  died_at timestamptz NOT NULL
);
CREATE INDEX IF NOT EXISTS @prefix@_deaths_died_at ON @home@.@prefix@_deaths (died_at);

-- Counts a death and decides whether the job fails. The count restarts if an operator retries a
-- failed job. The caller holds the job's row lock.
--
-- `stop` is the result of stop_effect in stops.sql. For a spared job the result has no deaths, and
-- the caller gives the attempt back. With `is_new_job`, earlier deaths under this ID do not count.
DROP FUNCTION IF EXISTS @home@.@prefix@_count_death(text, boolean),
                        @home@.@prefix@_count_death(text, boolean, text);
CREATE OR REPLACE FUNCTION @home@.@prefix@_count_death(
  job text, last_attempt boolean, stop text DEFAULT NULL, is_new_job boolean DEFAULT false)
RETURNS @home@.@prefix@_deaths
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp SET enable_seqscan = off AS $$
DECLARE
  max_deaths constant integer := @max_deaths@;  -- NULL: only the queue's attempt limit applies
  death @home@.@prefix@_deaths;
  total integer;
BEGIN
  IF stop = 'spared' THEN
    DELETE FROM @home@.@prefix@_deaths WHERE job_id = job AND is_new_job;
    -- With --on-death fail, no interrupted job may run again, whatever interrupted it.
    death := ROW(job, 0, @settings@::jsonb ->> 'on_death' = 'fail', now());
    RETURN death;
  END IF;
  INSERT INTO @home@.@prefix@_deaths
  VALUES (job, 1, (last_attempt OR max_deaths <= 1 OR stop = 'repeated') IS TRUE, now())
      ON CONFLICT DO NOTHING
  RETURNING * INTO death;
  IF NOT FOUND THEN
    DELETE FROM @home@.@prefix@_deaths WHERE job_id = job RETURNING * INTO death;
    total := CASE WHEN NOT death.failed AND is_new_job IS NOT TRUE THEN death.deaths + 1 ELSE 1 END;
    INSERT INTO @home@.@prefix@_deaths
    VALUES (job, total,
            (last_attempt OR total >= max_deaths OR stop = 'repeated') IS TRUE, now())
    RETURNING * INTO death;
  END IF;

  -- Once is enough for a batch of jobs.
  IF current_setting('@cache@_pruned', true) IS DISTINCT FROM 'on' THEN
    PERFORM set_config('@cache@_pruned', 'on', true);
    DELETE FROM @home@.@prefix@_deaths
     WHERE ctid = ANY (ARRAY(SELECT ctid FROM @home@.@prefix@_deaths
                              WHERE died_at < now() - interval '30 days'
                              LIMIT 1000 FOR UPDATE SKIP LOCKED));
  END IF;
  RETURN death;
END $$;
