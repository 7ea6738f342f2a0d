-- The running jobs of --table with --worker, and what stops.sql and source.sql ask about them.

-- For delayed_jobs: the end of the crash delay of each running job with earlier deaths.
CREATE OR REPLACE FUNCTION ql3_home.delay_ends() RETURNS TABLE (id text, deaths integer, due_at timestamptz)
LANGUAGE sql STABLE AS $$
SELECT a.id::text, a.deaths, ql3_home.delay_end(a.id::text, a.keys, a.deaths, a.requeued_at, i.incarnation)
  FROM ql3_home.job_rows(true) AS j
  JOIN ql3_home.tag_holders() AS i ON i.tag = ql3_home.tag_in(j.worker_name COLLATE "C")
  JOIN ql3_home.records AS a ON a.id = j.id
 WHERE a.deaths > 0
$$;

-- `wanted` is the argument of job_rows: true, or the ID of one job.
-- stale: a taker that writes neither column has the job again. The worker that they name is dead.
-- zone: by some reading of the start, the job was taken after its worker's end.
-- A job whose result may still be recorded is 'lapsed'; see shutdowns.sql.
-- On Citus, reading the type would take a round trip to a node for each job.
CREATE OR REPLACE FUNCTION ql3_home.listed_jobs(wanted anyelement)
RETURNS TABLE (
  id ql3_queue.id_type, run_id bigint, status text, created_at timestamptz, lost_at timestamptz,
  started_at timestamptz, job_kind text, ql3_advice text,
  incarnation text, incarnation_state text, incarnation_status integer, incarnation_host text)
LANGUAGE sql STABLE AS $$
SELECT j.id,
       hashtextextended(coalesce(j.worker_name, '') COLLATE "C", 0),
       'running'::text,
       t.lost_at,
       t.lost_at,
       CASE WHEN isfinite(j.started_at) THEN j.started_at ELSE t.lost_at END,
       CASE WHEN ql3_home.has_type() AND (SELECT ql3_home.is_local())
            THEN ql3_home.job_type(j.id::text, j.keys) END,
       CASE WHEN d.doubt IS NOT NULL THEN ql3_home.advice(d.doubt, NULL) END,
       CASE WHEN d.doubt IS NULL THEN coalesce(i.incarnation, ql3_home.valid_tag_in(j.worker_name)) END,
       CASE WHEN d.doubt IS NOT NULL THEN NULL
            WHEN j.started_at > i.incarnation_ended_at OR w.awaits_result THEN 'lapsed'
            ELSE coalesce(c.state, i.incarnation_state) END,
       CASE WHEN d.doubt IS NULL AND s.is_dead THEN i.incarnation_status END,
       i.incarnation_host
  FROM ql3_home.job_rows(wanted) AS j
  LEFT JOIN ql3_home.tag_holders() AS i ON i.tag = ql3_home.tag_in(j.worker_name COLLATE "C")
  LEFT JOIN ql3_home.records AS a ON a.id = j.id
 CROSS JOIN LATERAL (SELECT CASE WHEN isfinite(j.lost_at) THEN j.lost_at ELSE ql3_home.attached_at() END
                    ) AS t (lost_at)
 CROSS JOIN LATERAL (SELECT CASE WHEN i.incarnation_reports_children AND i.incarnation_state = 'running'
                                 THEN ql3_home.child_state(
                                        i.incarnation, ql3_home.job_pid(j.id::text, j.keys), NULL,
                                        j.started_at, j.started_at) END) AS c (state)
 CROSS JOIN LATERAL (SELECT CASE WHEN ql3_home.result_wait() IS NULL OR i.incarnation_ended_at IS NULL THEN false
                                 ELSE ql3_home.awaits_result(i.incarnation) END
                    OFFSET 0) AS w (awaits_result)
 CROSS JOIN LATERAL (SELECT i.incarnation_state IN ('exited', 'expired', 'presumed')
                            AND j.started_at <= i.incarnation_ended_at AND NOT w.awaits_result
                            OR c.state IS NOT DISTINCT FROM 'child_exited') AS s (is_dead)
 CROSS JOIN LATERAL (SELECT CASE
         WHEN i.incarnation IS NULL AND ql3_home.valid_tag_in(j.worker_name) IS NULL THEN 'unnamed'
         WHEN isfinite(j.lost_at) IS NOT TRUE THEN 'undated'
         WHEN (a.worker_name, a.lost_at) = (j.worker_name, j.lost_at) THEN 'stale'
         WHEN NOT ql3_home.start_is_exact() AND j.started_at > i.incarnation_ended_at THEN 'zone'
         WHEN s.is_dead AND (SELECT EXISTS (SELECT FROM ql3_home.counter_limits()))
              AND ql3_home.used_up(j.id::text, j.keys, false) IS NOT NULL
         THEN 'used up: ' || ql3_home.used_up(j.id::text, j.keys, false)
         WHEN s.is_dead AND NOT ql3_home.can_fail()
              AND (coalesce(a.deaths, 0) + 1 >= ql3_home.max_deaths() OR (SELECT ql3_home.has_stops()))
         THEN ql3_home.limit_doubt(i.incarnation, j.id::text, j.lost_at, coalesce(a.deaths, 0)) END) AS d (doubt)
 WHERE a.id IS NULL OR a.deaths = 0 OR d.doubt IS NOT NULL OR s.is_dead IS NOT TRUE
    OR ql3_home.delay_end(a.id::text, a.keys, a.deaths, a.requeued_at, i.incarnation) <= statement_timestamp()
$$;

CREATE OR REPLACE FUNCTION ql3_home.running_jobs(intact boolean)
RETURNS TABLE (
  id ql3_queue.id_type, run_id bigint, status text, created_at timestamptz, lost_at timestamptz,
  started_at timestamptz, job_kind text, ql3_advice text,
  incarnation text, incarnation_state text, incarnation_status integer, incarnation_host text)
LANGUAGE sql STABLE AS $$
SELECT * FROM ql3_home.listed_jobs(intact)
$$;

-- The source's row of one job. A condition on the source would read every running job.
CREATE OR REPLACE FUNCTION ql3_home.running_job(wanted anyelement)
RETURNS TABLE (run_id text, lost_at timestamptz, incarnation text, incarnation_state text)
LANGUAGE sql STABLE AS $$
SELECT run_id::text, lost_at, incarnation, incarnation_state FROM ql3_home.listed_jobs(wanted::text)
$$;

CREATE OR REPLACE FUNCTION ql3_home.jobs_of(workers text[], pools text[]) RETURNS SETOF text
LANGUAGE sql STABLE AS $$
SELECT j.id::text
  FROM ql3_home.job_rows(true, ARRAY(SELECT left(unnest(workers || pools), 20))) AS j
 WHERE ql3_home.tag_in(j.worker_name COLLATE "C") IN (SELECT left(unnest(workers), 20))
    OR EXISTS (SELECT FROM unnest(pools) AS pool
                WHERE left(pool, 20) = ql3_home.tag_in(j.worker_name COLLATE "C")
                  AND ql3_home.child_state(pool, ql3_home.job_pid(j.id::text, j.keys), NULL, j.started_at,
                                           j.started_at) = 'child_exited')
$$;

-- Only a stop needs the job's row, for which Citus asks a node.
CREATE OR REPLACE FUNCTION ql3_home.is_sole_holder(job_id anyelement, worker text) RETURNS boolean
LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  its_id constant text := job_id;
  known record;
  its_lost_at timestamptz;
BEGIN
  SELECT deaths, deaths > 0 AND ql3_home.delay_end(its_id, keys, deaths, requeued_at, worker) > statement_timestamp() AS is_delayed
    INTO known FROM ql3_home.records WHERE id = job_id;
  IF known.is_delayed OR ql3_home.can_fail() THEN
    RETURN known.is_delayed IS NOT TRUE;
  END IF;
  IF EXISTS (SELECT FROM ql3_home.stops AS s WHERE s.incarnation = worker AND s.job_id = its_id) THEN
    SELECT lost_at INTO its_lost_at FROM ql3_home.job_rows(its_id);
  END IF;
  RETURN ql3_home.limit_doubt(worker, its_id, its_lost_at, coalesce(known.deaths, 0)) IS NULL;
END $$;

-- A job that was requeued and has no record any more has ended by itself since.
CREATE OR REPLACE FUNCTION ql3_home.counts_as_overrun(
  job_id text, its_lost_at timestamptz, requested_at timestamptz, outcome text)
RETURNS boolean LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  RETURN CASE WHEN outcome IS NULL THEN requested_at > now() - interval '1 day'
              ELSE EXISTS (SELECT FROM ql3_home.records WHERE id = job_id::ql3_queue.id_type) END;
END $$;
