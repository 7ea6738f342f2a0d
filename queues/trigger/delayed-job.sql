-- Section: identity
-- Use a COMMAND such as: bin/rails jobs:work

-- Section: install
-- The record has the time of the take. Every other time zone is at least an hour from UTC.
CREATE OR REPLACE FUNCTION ql3_home.has_movable_start(job_id text, job_keys text[]) RETURNS boolean
LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp SET TimeZone = 'UTC' AS $$
BEGIN
  RETURN ql3_home.last_attempt_delay() > '0' AND EXISTS (
    SELECT FROM ql3_home.find_row(NULL::ql3_queue.jobs, $1, $2) AS job, ql3_home.records AS a
     WHERE a.id = $1::ql3_queue.id_type
       AND job.locked_at BETWEEN a.taken_at - interval '25 min' AND a.taken_at + interval '25 min');
END $$;
