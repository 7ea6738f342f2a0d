-- --table with --worker and --started.
--
-- The job's row names its one holder. ql3 keeps a record only of the jobs that it has requeued.
--
-- Timeout-fix: raise that timeout above your longest job

-- Section: identity
-- Have each worker write the environment variable QL3_WORKER anywhere in the column of --worker.
-- Limitation: every statement that takes a job must set both --worker and --started. A job that is
-- taken without that still names an earlier worker, and can be requeued when that one dies.
-- ql3 reads the running rows at each check. A large table needs an index for --running.

-- Section: install
CREATE TABLE IF NOT EXISTS ql3_home.records (
  id          ql3_queue.id_type PRIMARY KEY,
  worker_name text,
  lost_at     timestamptz,
  requeued_at timestamptz NOT NULL,
  deaths      integer NOT NULL,
  keys        text[],
  row_xmin    xid,   -- the version of the job's row that the requeue left
  next_worker text   -- of a later attempt that a supervisor has seen
);
CREATE INDEX IF NOT EXISTS ql3_home_requeued_at ON ql3_home.records (requeued_at);

-- What was recorded under another key, or another meaning of "running", is no evidence.
DO $$
DECLARE
  records constant regclass := 'ql3_home.records';
  has_same_key constant boolean :=
    right(obj_description(records, 'pg_class'), length(ql3_home.key_meaning())) = ql3_home.key_meaning()
    AND (SELECT atttypid FROM pg_attribute WHERE attrelid = records AND attname = 'id') = 'ql3_queue.id_type'::regtype;
BEGIN
  IF obj_description(records, 'pg_class') IS DISTINCT FROM ql3_home.records_meaning() THEN
    -- The record of a failure counts no death, and shows that the job has not been retried.
    DELETE FROM ql3_home.records WHERE (has_same_key AND row_xmin IS NULL AND deaths = 0) IS NOT TRUE;
    EXECUTE format('COMMENT ON TABLE %s IS %L', records, ql3_home.records_meaning());
  END IF;
  IF pg_typeof((NULL::ql3_home.records).id) <> 'ql3_queue.id_type'::regtype THEN
    DROP VIEW IF EXISTS ql3_home.source;
    DROP FUNCTION IF EXISTS ql3_home.running_jobs(boolean), ql3_home.listed_jobs(anyelement);
    ALTER TABLE ql3_home.records ALTER id TYPE ql3_queue.id_type USING NULL;
  END IF;
END $$;

-- A recurring task keeps its key, and would fail after five deploys. So its deaths are forgotten once
-- a later attempt has been seen to run, and then to end without ql3. A sample keeps this cheap after
-- a mass requeue.
CREATE OR REPLACE FUNCTION ql3_home.prune() RETURNS void
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp
SET lock_timeout = '100ms' SET enable_nestloop = off SET jit = off AS $$
BEGIN
  DELETE FROM ql3_home.records
   WHERE ctid = ANY (ARRAY(SELECT ctid FROM ql3_home.records WHERE requeued_at < now() - interval '30 days' LIMIT 2000));
  IF EXISTS (SELECT FROM ql3_home.records)
     AND pg_try_advisory_xact_lock('pg_class'::regclass::oid::integer,
                                   'ql3_home.records'::regclass::oid::integer) THEN
    PERFORM set_config('ql3_source.wanted_ids', ARRAY(
              SELECT id FROM ql3_home.records ORDER BY next_worker IS NULL, random() LIMIT 500)::text, true);
    WITH sample AS MATERIALIZED (
      SELECT unnest(ql3_home.wanted_ids())::ql3_queue.id_type AS id
    ), running AS MATERIALIZED (
      SELECT id, coalesce(worker_name, '') AS name, lost_at FROM ql3_home.job_rows(true)
    ), ended AS (
      DELETE FROM ql3_home.records AS a
       WHERE next_worker IS NOT NULL AND id IN (TABLE sample)
         AND NOT EXISTS (SELECT FROM running AS j WHERE (j.id, j.name) = (a.id, a.next_worker))
    )
    UPDATE ql3_home.records AS a SET next_worker = j.name FROM running AS j
     WHERE j.id = a.id AND a.next_worker IS NULL
       AND (j.name, j.lost_at) IS DISTINCT FROM (coalesce(a.worker_name, ''), a.lost_at);
    PERFORM set_config('ql3_source.wanted_ids', '', true);
  END IF;
  PERFORM ql3_home.note_deletions(), ql3_home.note_takeovers();
EXCEPTION WHEN lock_not_available THEN
  NULL;  -- The next call prunes.
END $$;
