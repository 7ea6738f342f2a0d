-- What common/table-transition.sql needs of the form with --worker.

CREATE OR REPLACE FUNCTION ql3_home.find_attempt(wanted anyelement)
RETURNS TABLE (keys text[], deaths integer, time_zone text) LANGUAGE sql STABLE AS $$
SELECT j.keys, coalesce(a.deaths, 0), ql3_home.start_zone()
  FROM ql3_home.job_rows(wanted::text) AS j LEFT JOIN ql3_home.records AS a USING (id)
$$;

-- This form does not read ahead.
CREATE OR REPLACE FUNCTION ql3_home.is_known_dead(
  job_id text, judged_run text, judged_lost_at timestamptz, row_version xid, ended text)
RETURNS boolean LANGUAGE sql IMMUTABLE AS $$ SELECT false $$;

CREATE OR REPLACE FUNCTION ql3_home.before_requeue(job_id text, its_deaths integer) RETURNS void
LANGUAGE plpgsql AS $$
BEGIN
  INSERT INTO ql3_home.records
  SELECT j.id, j.worker_name, j.lost_at, now(), its_deaths, j.keys FROM ql3_home.job_rows(job_id) AS j
      ON CONFLICT (id) DO UPDATE
     SET worker_name = excluded.worker_name, lost_at = excluded.lost_at, next_worker = NULL,
         row_xmin = NULL, requeued_at = excluded.requeued_at, deaths = excluded.deaths;
END $$;

CREATE OR REPLACE FUNCTION ql3_home.after_requeue(job_id text, has_failed boolean) RETURNS void
LANGUAGE plpgsql AS $$
BEGIN
  UPDATE ql3_home.records SET row_xmin = ql3_home.row_xmin(job_id, keys)
   WHERE id = job_id::ql3_queue.id_type AND NOT has_failed;
END $$;
