-- Preset for Laravel's database queue (https://laravel.com/docs/queues).
--
-- Laravel counts an attempt when it reserves a job, and fails a job that exceeds its tries before
-- running it. That also fills failed_jobs and calls failed(), so there is no Fail here.
-- PHP serializes a private or protected property with zero bytes, and PostgreSQL rejects JSON that has
-- their escape anywhere. So the payload is read with spaces in their place.
-- A dead worker's locks and rate limits outlive it, so a job is due when the default retry_after would have ended.
-- If its retryUntil ends by then, it does not wait at all, because a job that is due only at that time would fail.
-- A pattern reads that number, because a payload that PostgreSQL rejects as JSON must not keep a job from its requeue.
-- It gets only an excerpt, because its cost grows with the length of the text.
-- A job of a chain or a batch always waits, because one that meets its lock can count as a success.
-- So does an encrypted job, whose payload hides whether it has a chain.
--
-- Releases: Laravel 8 and later
-- Schema: public
-- Table: jobs
-- Columns: jobs id:integer queue payload attempts:integer reserved_at:integer
-- Columns: jobs available_at:integer created_at:integer
-- Queue: queue
-- Running: reserved_at IS NOT NULL
-- Requeue: reserved_at = NULL, available_at = CASE
-- Requeue: WHEN substring(pg_catalog.left(pg_catalog.split_part(payload::text COLLATE pg_catalog."C", '"retryUntil":', 2), 20)
-- Requeue: FROM '^ ?([0-9]+)')::numeric OPERATOR(pg_catalog.<=) (reserved_at OPERATOR(pg_catalog.+) 90) IS TRUE
-- Requeue: AND payload::text COLLATE pg_catalog."C" OPERATOR(pg_catalog.!~) '"(batchId.";s|chained.";a:[1-9]|command": ?"eyJ)'
-- Requeue: THEN available_at ELSE reserved_at OPERATOR(pg_catalog.+) 90 END
-- Former-requeue: reserved_at = NULL
-- Type: pg_catalog.replace(payload::text, E'\\u0000', E'\\u0020')::json OPERATOR(pg_catalog.->>) 'displayName'
-- Former-type: payload::json OPERATOR(pg_catalog.->>) 'displayName'
-- Waiting: reserved_at IS NULL
-- Due: to_timestamp(available_at)
-- Own-worker: NULL::text, to_timestamp(reserved_at), NULL::timestamptz

-- Section: notes
-- Use a COMMAND such as: php artisan queue:work --tries=3
-- A death or a deploy uses one try. With the default of one try, Laravel then fails the job.
-- Timeout: Laravel still restarts a live job after retry_after (90 s). Once every worker has
-- --presume-dead, raise it above your longest job.
-- Locks: a requeued job is due 90 s after its attempt began, to outlast its locks and rate limits.
-- For longer ones, see "Locks and rate limits" in docs/2-deploy/queues.md. If you have none, add
-- --preset laravel --requeue "reserved_at = NULL, available_at = available_at"

-- Section: install
-- From 12.54, Laravel fails a job if its reservation raises an error. So the fence must let every UPDATE
-- pass, and rejects only the DELETE of the job that the worker has lost.
CREATE OR REPLACE FUNCTION ql3_home.takes_job(operation text, old_job anyelement, new_job anyelement, worker text)
RETURNS boolean LANGUAGE sql STABLE AS $$ SELECT false $$;

CREATE OR REPLACE FUNCTION ql3_home.written_job(operation text, old_job anyelement, new_job anyelement)
RETURNS text LANGUAGE sql STABLE AS $$
SELECT CASE WHEN operation <> 'DELETE' THEN '' WHEN NOT old_job IS NULL THEN ql3_home.id_of(old_job)::text END
$$;

-- Laravel's retry_after (90 s) would take a job during the spread, and its death would not count.
CREATE OR REPLACE FUNCTION ql3_home.spread_window() RETURNS interval
LANGUAGE sql IMMUTABLE AS $$ SELECT interval '0' $$;

-- The lock of WithoutOverlapping outlives a dead worker, and a job that meets it loses a try or is deleted.
-- SQL cannot compute the lock's whole key, so the job waits for the locks of its class that were taken since
-- its attempt began. It does not wait beyond retryUntil, or for a lock without expireAfter, which lasts for a day.
CREATE OR REPLACE FUNCTION ql3_home.lock_delay(job_id text, job_keys text[]) RETURNS interval
LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  -- Most requeues meet no such lock at all, which a batch finds out once.
  locks text := current_setting('ql3_cache.locks', true);
  job record;
  halfway float8;
BEGIN
  IF locks = 'none' THEN
    RETURN NULL;
  ELSIF locks IS DISTINCT FROM 'some' THEN
    locks := 'none';
    -- Another role's table or view could run that role's code.
    IF ql3_home.table_or_none('ql3_queue.cache_locks') = 'ql3_queue.cache_locks' THEN
      PERFORM FROM ql3_queue.cache_locks WHERE strpos(key, 'laravel-queue-overlap:') > 0 LIMIT 1;
      locks := CASE WHEN FOUND THEN 'some' ELSE 'none' END;
    END IF;
    IF set_config('ql3_cache.locks', locks, true) = 'none' THEN
      RETURN NULL;
    END IF;
  END IF;
  SELECT id::bigint, replace(payload::text, E'\\u0000', E'\\u0020')::json AS fields, reserved_at::bigint + 86400 AS day_end,
         attempts::integer
    INTO job FROM ql3_home.find_row(NULL::ql3_queue.jobs, job_id, job_keys);
  -- Laravel fails a job without a try before its middleware runs. A user's own --requeue may give the try back.
  IF job.fields ->> 'retryUntil' IS NULL AND job.attempts >= nullif((job.fields ->> 'maxTries')::integer, 0)
     AND NOT ql3_given.has_own_requeue() THEN
    RETURN NULL;
  END IF;
  -- All listeners share one of Laravel's own classes, and so do all mails. Their middleware is in the payload, unless that is encrypted.
  -- WithoutOverlapping and its subclasses have both of these properties.
  IF starts_with(job.fields #>> '{data, commandName}', E'Illuminate\\') AND starts_with(job.fields #>> '{data, command}', 'O:')
     AND (strpos(job.fields #>> '{data, command}', '"expiresAfter"') = 0
          OR strpos(job.fields #>> '{data, command}', '"releaseAfter"') = 0) THEN
    RETURN NULL;
  END IF;
  -- A later lock may be another job's, so it may use at most half of the time until retryUntil. The first is always awaited.
  halfway := coalesce(((job.fields ->> 'retryUntil')::numeric + date_part('epoch', now())) / 2, job.day_end);
  RETURN (SELECT to_timestamp(coalesce(max(expiration) FILTER (WHERE expiration <= halfway), min(expiration))) - now()
            FROM ql3_queue.cache_locks
           WHERE strpos(key, (SELECT 'laravel-queue-overlap:' || (job.fields #>> '{data, commandName}') || ':')) > 0
             AND age(xmin) < (SELECT age(j.xmin) FROM ql3_queue.jobs AS j WHERE j.id = job.id)
             AND expiration < (SELECT least(job.day_end, (job.fields ->> 'retryUntil')::numeric)));
EXCEPTION WHEN syntax_error_or_access_rule_violation OR data_exception OR feature_not_supported THEN
  RETURN NULL;  -- The table or the payload is not Laravel's, which must not keep the job from its requeue.
END $$;

CREATE OR REPLACE FUNCTION ql3_home.postpone(job_id text, job_keys text[], delay interval) RETURNS void
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  ql3_id constant bigint := (SELECT id FROM ql3_home.find_row(NULL::ql3_queue.jobs, job_id, job_keys));
  ql3_start constant bigint := ceil(date_part('epoch', now() + delay));
BEGIN
  PERFORM ql3_home.enter_owner_path();
  -- The delay is that of lock_delay. The user's --then has run since, and may have deleted the lock.
  UPDATE ql3_queue.jobs SET available_at = ql3_start WHERE id = ql3_id AND available_at < ql3_start
     AND EXISTS (SELECT FROM ql3_queue.cache_locks AS ql3_lock
                  WHERE pg_catalog.strpos(ql3_lock.key, 'laravel-queue-overlap:') > 0
                    AND ql3_lock.expiration BETWEEN ql3_start - 1 AND ql3_start);
END $$;
