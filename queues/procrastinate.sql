-- Preset for Procrastinate (https://procrastinate.readthedocs.io).
-- Print its SQL with: ql3 attach --preset procrastinate --dry-run
--
-- Revision: 2
-- Releases: Procrastinate 3.4 and later
-- Schema: public
-- Table: procrastinate_jobs
-- Columns: procrastinate_jobs status attempts task_name
-- Records: ql3_procrastinate_attempts
-- View: ql3_procrastinate
-- Transition: ql3_procrastinate_put_back
-- Max-deaths: 5

-- Section: notes
-- Worker identity: start each worker with "ql3 run -- COMMAND", or name its connections HOST:PID:
--   PsycopgConnector(kwargs={"application_name": f"{socket.gethostname()}:{os.getpid()}"})
-- Build the name in the worker's process, after any fork. PostgreSQL cuts it at 63 bytes, so a host
-- name of 63 bytes or more needs "ql3 run".
-- Poolers: a name set by a pooler may be another client's, and is ignored. Set PgBouncer's
-- application_name_add_host = 1, or attach with --trust-pooler if every worker sets a name.
-- Timeout: Procrastinate restarts no job by itself. A task of yours that retries get_stalled_jobs()
-- can restart a live job: remove it, or raise seconds_since_heartbeat and stalled_worker_timeout.
-- Limitation: SQL cannot read a task's retry strategy, so a task with retry=False is rerun too.
-- Use --max-deaths or --on-death fail. A job whose queueing_lock is held by a waiting job fails,
-- and the waiting job runs.

-- Section: check
DO $$
BEGIN
  IF to_regprocedure('@schema@.procrastinate_retry_job_v2'
                     || '(bigint, timestamptz, integer, varchar, varchar)') IS NULL THEN
    RAISE 'Procrastinate 3.3 or older is not a release that this preset knows (@releases@)';
  END IF;
END $$;

-- Section: install
-- Include: incarnation

-- Include: deaths

-- Include: names

-- The start and the worker of each attempt. Procrastinate's job table has neither.
CREATE TABLE IF NOT EXISTS @schema@.@prefix@_attempts (
  job_id      bigint PRIMARY KEY,
  taken_at    timestamptz NOT NULL,
  host        text,
  pid         integer,
  incarnation text COLLATE "C"
);

-- Include: ownership

CREATE INDEX IF NOT EXISTS @prefix@_attempts_taken_at
  ON @schema@.@prefix@_attempts (taken_at, job_id);

CREATE OR REPLACE VIEW @schema@.@prefix@_finished AS
SELECT a.ctid AS location
  FROM @schema@.@prefix@_attempts AS a
 WHERE NOT EXISTS (SELECT FROM @table@ AS j WHERE j.id = a.job_id AND j.status = 'doing');

-- Include: attempts

CREATE OR REPLACE FUNCTION @schema@.@prefix@_taken() RETURNS trigger
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  -- {application_name, host, pid, incarnation}, cached in the session until the name changes
  worker text[] := nullif(current_setting('@cache@', true), '');
BEGIN
  -- Tested here because PostgreSQL compiles a trigger's condition for every statement.
  IF OLD.status = 'doing' THEN
    RETURN NULL;
  END IF;
  IF worker[1] IS DISTINCT FROM current_setting('application_name') THEN
    SELECT ARRAY[current_setting('application_name'), host, pid::text,
                 @schema@.@prefix@_incarnation()]
      INTO worker
      FROM @schema@.@prefix@_parse_name(@schema@.@prefix@_client_name());
    PERFORM set_config('@cache@', worker::text, false);
  END IF;
  INSERT INTO @schema@.@prefix@_attempts
  VALUES (NEW.id, now(), worker[2], worker[3]::integer, worker[4])
      ON CONFLICT (job_id) DO UPDATE
     SET taken_at = excluded.taken_at, host = excluded.host, pid = excluded.pid,
         incarnation = excluded.incarnation;
  IF random() < 1.0 / 128 THEN
    PERFORM @schema@.@prefix@_prune();
  END IF;
  RETURN NULL;
END $$;

DROP TRIGGER IF EXISTS ql3_taken ON @table@;
CREATE TRIGGER ql3_taken AFTER UPDATE OF status ON @table@
  FOR EACH ROW WHEN (NEW.status = 'doing')
  EXECUTE FUNCTION @schema@.@prefix@_taken();

-- Include: truncate

-- Running jobs. The CASE hides the status from the planner: statistics that show few running jobs
-- would make it rescan all of them for each record.
CREATE OR REPLACE VIEW @source@ AS
SELECT j.id,
       j.attempts AS run_id,
       j.status,
       a.taken_at AS created_at,
       a.taken_at AS lost_at,
       j.task_name,
       a.taken_at AS started_at,
       a.host,
       a.pid,
       a.host || ':' || a.pid::text AS worker_name,
       a.incarnation,
       i.incarnation_state,
       i.incarnation_status
  FROM @schema@.@prefix@_attempts AS a
  JOIN @table@ AS j ON j.id = a.job_id
  LEFT JOIN @schema@.@prefix@_incarnation_states AS i ON i.incarnation = a.incarnation
 WHERE CASE WHEN j.status = 'doing' THEN true ELSE false END;

-- Take over the records of revision 1. Other jobs that are already running have no known worker.
DO $$
BEGIN
  IF (SELECT pg_get_userbyid(relowner) = current_user
        FROM pg_class WHERE oid = to_regclass('@schema@.@prefix@_doing')) THEN
    INSERT INTO @schema@.@prefix@_attempts
    SELECT d.id, d.taken_at, w.host, w.pid
      FROM @schema@.@prefix@_doing AS d, @schema@.@prefix@_parse_name(d.worker) AS w;
    DROP TABLE @schema@.@prefix@_doing;
  END IF;
END $$;

INSERT INTO @schema@.@prefix@_attempts
SELECT id, now() FROM @table@ WHERE status = 'doing'
    ON CONFLICT DO NOTHING;

-- Retries or fails the job through Procrastinate's own functions, which honor an abort request and
-- log the events. The delay is 10 seconds after the second death, and doubles up to an hour.
CREATE OR REPLACE FUNCTION @transition@(
  judged_id text, judged_run text, judged_lost_at timestamptz, verdict text, evidence jsonb)
RETURNS boolean LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  job record;
  death record;
  must_fail boolean;
  retry_at timestamptz := now();
  wake_up text;
BEGIN
  SELECT * INTO job
    FROM @table@
   WHERE id = judged_id::bigint AND status = 'doing' AND attempts = judged_run::integer
     FOR UPDATE;
  IF NOT FOUND OR NOT EXISTS (SELECT FROM @schema@.@prefix@_attempts
                               WHERE job_id = job.id AND taken_at = judged_lost_at) THEN
    RETURN false;
  END IF;
  death := @schema@.@prefix@_count_death(judged_id, false);
  must_fail := death.failed;
  IF death.deaths > 1 THEN
    retry_at := now() + least(10 * 2 ^ least(death.deaths - 2, 9), 3600) * interval '1 second';
  END IF;

  -- Sent at commit. A failed job releases its lock, so workers are woken in that case too.
  wake_up := jsonb_build_object('type', 'job_inserted', 'job_id', job.id);
  PERFORM pg_notify(channel, wake_up)
     FROM unnest(ARRAY['procrastinate_any_queue_v1',
                       'procrastinate_queue_v1#' || (to_jsonb(job) ->> 'queue_name')]) AS channel
    WHERE octet_length(channel) < 64;

  -- Procrastinate's functions and triggers use unqualified names. Other roles may be able to
  -- create in its schema, so from here on every call has exact argument types.
  PERFORM set_config('search_path',
                     format('%I, pg_temp', (parse_ident('@schema@.procrastinate_jobs'))[1]), true);
  IF NOT must_fail THEN
    BEGIN
      PERFORM @schema@.procrastinate_retry_job_v2(
        job.id, retry_at, NULL::integer, NULL::varchar, NULL::varchar);
    EXCEPTION WHEN unique_violation THEN
      must_fail := true;  -- A waiting job has the same queueing lock, and replaces this one.
    END;
  END IF;
  IF must_fail THEN
    PERFORM @schema@.procrastinate_finish_job_v1(
      job.id, 'failed'::@schema@.procrastinate_job_status, false);
  END IF;
  RETURN true;
END $$;

-- Section: remove
-- Include: remove

DROP TABLE IF EXISTS @schema@.@prefix@_doing;  -- revision 1
