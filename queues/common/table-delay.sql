-- The crash delay of --table. Such a table has no start time that ql3 could set, so a dead worker's job
-- stays marked as running. The source hides it, because a supervisor of any release would requeue it.

CREATE OR REPLACE FUNCTION ql3_home.crash_delay(deaths integer) RETURNS interval LANGUAGE sql IMMUTABLE AS $$
SELECT least(5 * 2 ^ least(deaths, 10), 3600) * interval '1 second'
$$;

-- When the job's process ended, or its wrapper was last heard of. NULL after a stop or an excused shutdown.
CREATE OR REPLACE FUNCTION ql3_home.crashed_at(its_id text, its_keys text[], since timestamptz, worker text)
RETURNS timestamptz LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp SET jit = off AS $$
DECLARE
  its_pid constant integer := ql3_home.job_pid(its_id, its_keys);
BEGIN
  RETURN (SELECT coalesce(child.ended_at, i.ended_at, i.presumed_at, i.renewed_at)
            FROM ql3_home.incarnations AS i
            LEFT JOIN ql3_home.child_exits AS child
                   ON (child.incarnation, child.is_session, child.pid) = (i.id, false, its_pid) AND child.ended_at >= since
           WHERE i.id = worker AND ql3_home.stop_effect_on(worker, its_id, since) IS NULL
             AND (i.shutdown_until IS NULL OR NOT EXISTS (SELECT FROM ql3_home.shut_down() AS ended WHERE ended = worker COLLATE "C")
                  OR NOT ql3_home.excuses_shutdown(its_id, false)));
END $$;

-- The end of the delay of a job with earlier deaths, which counts from `since`. Before the last attempt,
-- the offset of spread.sql follows. A long job has used up its delay, so its offset counts from the crash.
-- --fail-when tells only whether this attempt was the last, so only --max-deaths counts here.
CREATE OR REPLACE FUNCTION ql3_home.delay_end(its_id text, its_keys text[], deaths integer, since timestamptz, its_worker text)
RETURNS timestamptz LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  due_at constant timestamptz := since + ql3_home.crash_delay(deaths);
  crashed_at timestamptz;
  upgraded_at timestamptz;
BEGIN
  IF deaths + 2 = ql3_home.max_deaths() AND NOT ql3_home.can_postpone() AND NOT ql3_home.has_movable_start(its_id, its_keys) THEN
    crashed_at := ql3_home.crashed_at(its_id, its_keys, since, its_worker);
  END IF;
  IF crashed_at IS NULL THEN
    RETURN due_at;
  END IF;
  SELECT max(t.began_at) INTO upgraded_at FROM ql3_home.turns AS t WHERE t.worker = its_worker;
  RETURN greatest(due_at, crashed_at, upgraded_at) + ql3_home.spread_offset(
           CASE WHEN its_id COLLATE "C" ~ '^[0-9]{1,18}$' THEN its_id::bigint - 1 ELSE hashtext(its_id COLLATE "C") END);
END $$;

-- The jobs that the source hides, for the operator's commands. `deaths` includes the latest one.
CREATE OR REPLACE FUNCTION ql3_home.delayed_jobs() RETURNS TABLE (id text, deaths integer, due_at timestamptz)
LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp SET enable_material = off SET jit = off AS $$
BEGIN
  IF EXISTS (SELECT FROM ql3_home.records AS a WHERE a.deaths > 0) THEN
    RETURN QUERY
    WITH early AS MATERIALIZED (SELECT * FROM ql3_home.delay_ends() AS job WHERE job.due_at > statement_timestamp())
    SELECT early.id, early.deaths + 1, early.due_at FROM early
     WHERE early.id NOT IN (SELECT listed.id::text FROM ql3_home.running_jobs(ql3_home.intact_when_planned()) AS listed);
  END IF;
END $$;
