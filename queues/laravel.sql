-- Preset for Laravel's database queue (https://laravel.com/docs/queues).
--
-- Laravel counts an attempt when it reserves a job, and fails a job that exceeds its tries before
-- running it. That also fills failed_jobs and calls failed(), so there is no Fail here.
--
-- Releases: Laravel 8 and later
-- Schema: public
-- Table: jobs
-- Columns: jobs id:integer queue payload attempts:integer reserved_at:integer
-- Columns: jobs available_at:integer created_at:integer
-- Queue: queue
-- Running: reserved_at IS NOT NULL
-- Requeue: reserved_at = NULL
-- Type: payload::json OPERATOR(pg_catalog.->>) 'displayName'
-- Waiting: reserved_at IS NULL
-- Due: to_timestamp(available_at)
-- Own-worker: NULL::text, to_timestamp(reserved_at), NULL::timestamptz

-- Section: notes
-- Use a COMMAND such as: php artisan queue:work --tries=3
-- A death or a deploy uses one try. With the default of one try, Laravel then fails the job.
-- Timeout: Laravel still restarts a live job after retry_after (90 s). Once every worker has
-- --presume-dead, raise it above your longest job.

-- Section: install
-- Laravel's retry_after (90 s) would take a job during the spread, and its death would not count.
CREATE OR REPLACE FUNCTION ql3_home.spread_window() RETURNS interval
LANGUAGE sql IMMUTABLE AS $$ SELECT interval '0' $$;
