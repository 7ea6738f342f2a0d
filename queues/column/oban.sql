-- Oban without a trigger.

-- Section: identity
-- Put the environment variable QL3_WORKER in each node's name, in config/runtime.exs:
--   config :my_app, Oban, node: System.get_env("QL3_WORKER", "#{elem(:inet.gethostname(), 1)}")

-- Section: install
CREATE OR REPLACE FUNCTION ql3_home.worker_column() RETURNS text
LANGUAGE sql IMMUTABLE AS $$ SELECT 'attempted_by' $$;

CREATE FUNCTION ql3_home.job_rows(intact boolean)
RETURNS TABLE (id bigint, run_id integer, status text, created_at timestamptz, started_at timestamptz,
               job_kind text, worker_name text)
LANGUAGE plpgsql STABLE
SET search_path = pg_catalog, pg_temp SET enable_seqscan = on SET enable_bitmapscan = on SET jit = off AS $$
#variable_conflict use_column
DECLARE
  ql3_ids constant bigint[] := ql3_home.wanted_ids();
BEGIN
  IF ql3_ids IS NULL THEN
    RETURN QUERY
    SELECT id::bigint, attempt::integer, state::text, inserted_at AT TIME ZONE 'UTC', attempted_at AT TIME ZONE 'UTC',
           worker::text, attempted_by[1]::text
      FROM ql3_queue.jobs
     WHERE state = 'executing' AND attempted_at IS NOT NULL;
  ELSE
    RETURN QUERY
    SELECT id::bigint, attempt::integer, state::text, inserted_at AT TIME ZONE 'UTC', attempted_at AT TIME ZONE 'UTC',
           worker::text, attempted_by[1]::text
      FROM ql3_queue.jobs
     WHERE id = ANY (ql3_ids) AND state = 'executing' AND attempted_at IS NOT NULL;
  END IF;
END $$;

CREATE FUNCTION ql3_home.job_rows(ql3_wanted text)
RETURNS TABLE (id bigint, run_id integer, status text, created_at timestamptz, started_at timestamptz,
               job_kind text, worker_name text)
LANGUAGE plpgsql STABLE ROWS 1 SET search_path = pg_catalog, pg_temp SET jit = off AS $$
#variable_conflict use_column
DECLARE
  ql3_id constant bigint := ql3_wanted;
BEGIN
  RETURN QUERY
  SELECT id::bigint, attempt::integer, state::text, inserted_at AT TIME ZONE 'UTC', attempted_at AT TIME ZONE 'UTC',
         worker::text, attempted_by[1]::text
    FROM ql3_queue.jobs
   WHERE id = ql3_id AND state = 'executing' AND attempted_at IS NOT NULL;
END $$;

CREATE OR REPLACE FUNCTION ql3_home.sampled_rows(with_running boolean)
RETURNS TABLE (queue text, worker_name text, started_at timestamptz)
LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp SET jit = off AS $$
#variable_conflict use_column
BEGIN
  RETURN QUERY SELECT queue::text, attempted_by[1]::text, attempted_at AT TIME ZONE 'UTC'
                 FROM ql3_queue.jobs ORDER BY id DESC LIMIT 1000;
  IF with_running THEN
    RETURN QUERY SELECT queue::text, attempted_by[1]::text, attempted_at AT TIME ZONE 'UTC'
                   FROM ql3_queue.jobs WHERE state = 'executing' AND attempted_at IS NOT NULL;
  END IF;
END $$;

CREATE OR REPLACE FUNCTION ql3_home.running_jobs(intact boolean)
RETURNS TABLE (
  id bigint, run_id integer, status text, created_at timestamptz, lost_at timestamptz,
  started_at timestamptz, job_kind text, host text, pid integer, worker_name text,
  incarnation text, incarnation_state text, incarnation_status integer, incarnation_host text)
LANGUAGE sql STABLE AS $$
SELECT j.id, j.run_id, j.status, j.created_at, j.started_at,
       j.started_at, j.job_kind, ql3_home.host_in(j.worker_name), ql3_home.pid_in(j.worker_name), j.worker_name,
       coalesce(i.incarnation, ql3_home.valid_tag_in(j.worker_name)),
       ql3_home.job_state(j.started_at, NULL, i.incarnation, i.incarnation_state, i.incarnation_ended_at,
                          i.incarnation_reports_children),
       ql3_home.job_status(j.started_at, i.incarnation_ended_at, i.incarnation_status),
       i.incarnation_host
  FROM ql3_home.job_rows(intact) AS j
  LEFT JOIN ql3_home.tag_holders() AS i ON i.tag = ql3_home.tag_in(j.worker_name COLLATE "C")
$$;
