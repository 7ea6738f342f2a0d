-- The defaults that only a library's adapter needs, in both forms.

-- The row that --then knows as "job". Without such a job, all its fields are NULL.
CREATE OR REPLACE FUNCTION ql3_home.job_row(ql3_key text) RETURNS record
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
#variable_conflict use_column
DECLARE
  job record;
BEGIN
  SELECT * INTO job FROM ql3_queue.jobs WHERE id = ql3_key::bigint;
  RETURN job;
END $$;
