-- The first part of "make demo". demo/calls runs it with psql in an empty database.
SET client_min_messages = error;
CREATE EXTENSION ql3;
CREATE TABLE jobs (id text PRIMARY KEY, attempt int DEFAULT 1, status text DEFAULT 'running',
                   started_at timestamptz DEFAULT clock_timestamp());
CREATE INDEX ON jobs (started_at, id) WHERE status = 'running';
CREATE VIEW running_jobs AS
  SELECT id, attempt AS run_id, status, started_at AS created_at, started_at AS lost_at FROM jobs WHERE status = 'running';
CREATE FUNCTION requeue(job text, run text, lost_at timestamptz, verdict text, evidence jsonb)
RETURNS boolean LANGUAGE plpgsql SET search_path = public, pg_temp AS $$ BEGIN
  UPDATE jobs SET status = 'queued'
   WHERE (id, attempt, started_at, status) = (job, run::int, lost_at, 'running') AND verdict = 'not_running';
  RETURN FOUND;
END $$;
SELECT ql3.ql3_attach_source('job', 'running_jobs', 'requeue'::regproc) \gset
INSERT INTO jobs (id) VALUES ('live'), ('lost');
SELECT gen_random_uuid() AS caller, gen_random_uuid() AS retry, gen_random_uuid() AS permit \gset
\set ECHO all
-- Two jobs are running. Supervisor A claims one, and finds its worker alive.
SELECT id, token, version FROM ql3.ql3_claim('A', 1, '5 min', kinds => '{job}') \gset
SELECT :'id', ql3.ql3_settle('job', :'id', 'A', :'token', :version, 'running', '5 min');
-- A claims the other for one second, and stalls. B takes it over, and finds its worker dead.
SELECT token, version FROM ql3.ql3_claim('A', 1, '1 s', kinds => '{job}') \gset a_
SELECT pg_sleep(1.1) \gset
SELECT id, token, version FROM ql3.ql3_claim('B', 1, '5 min', kinds => '{job}') \gset
SELECT :'id', ql3.ql3_settle('job', :'id', 'B', :'token', :version, 'not_running');
-- A's verdict comes too late, and changes nothing.
SELECT :'id', ql3.ql3_settle('job', :'id', 'A', :'a_token', :a_version, 'not_running');
-- Only the live job is left to check.
SELECT id, status FROM ql3.ql3_observe();
-- A payment is recorded first, and gets one permit.
SELECT verdict FROM ql3.ql3_dispatch_claim('invoice-17', 'card', 'charge', '{}', 'A', :'caller');
SELECT ql3.ql3_dispatch_permit('invoice-17', 'card', 'A', :'caller', :'permit');
SELECT ql3.ql3_dispatch_settle('invoice-17', 'card', 'A', :'caller', 'succeeded');
-- A retry gets that outcome, and no permit.
SELECT verdict, state FROM ql3.ql3_dispatch_claim('invoice-17', 'card', 'charge', '{}', 'B', :'retry');
SELECT ql3.ql3_dispatch_permit('invoice-17', 'card', 'B', :'retry', :'permit');
