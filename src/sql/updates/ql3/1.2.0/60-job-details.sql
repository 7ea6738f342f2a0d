
-- On call: what a job is -------------------------------------------------------------------------------------------

CREATE TYPE ql3.job_detail AS (id text, details jsonb);
COMMENT ON TYPE ql3.job_detail IS 'A row of ql3_job_details';
CREATE FUNCTION ql3.ql3_job_details(kind text, ids text[], lost_ats timestamptz[] DEFAULT NULL)
  RETURNS SETOF ql3.job_detail LANGUAGE c VOLATILE PARALLEL UNSAFE COST 1000 ROWS 100
  SET search_path = pg_catalog, pg_temp AS 'MODULE_PATHNAME', 'ql3_job_details';
COMMENT ON FUNCTION ql3.ql3_job_details IS
  'Returns the source''s columns job_kind, task_name, queue, incarnation_host and ql3_advice for up to 128 listed jobs. '
  'With lost_ats from ql3_jobs, it skips jobs that have restarted, and needs no index on id. Writes nothing';
