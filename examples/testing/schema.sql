-- The application's job table, source and transition, as in docs/5-extend/tutorial.md.
CREATE TABLE jobs (
  id text PRIMARY KEY,
  status text NOT NULL DEFAULT 'running',
  attempt int NOT NULL DEFAULT 1,
  started_at timestamptz NOT NULL DEFAULT clock_timestamp()
);
CREATE INDEX ON jobs (started_at, id) WHERE status = 'running';

CREATE VIEW running_jobs AS
SELECT id, attempt AS run_id, status, started_at AS created_at, started_at AS lost_at FROM jobs WHERE status = 'running';

-- In search_path, list each schema that your triggers use, none in which untrusted roles can create objects, and pg_temp last.
CREATE FUNCTION requeue(job text, run text, lost_at timestamptz, verdict text, evidence jsonb)
RETURNS boolean LANGUAGE plpgsql SET search_path = public, pg_temp AS $$ BEGIN
  UPDATE jobs SET status = 'queued'
   WHERE (id, attempt, started_at, status) = (job, run::int, lost_at, 'running') AND verdict = 'not_running';
  RETURN FOUND;
END $$;

SELECT ql3.ql3_attach_source('job', 'running_jobs', 'requeue'::regproc);
