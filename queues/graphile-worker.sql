-- Preset for graphile-worker (https://worker.graphile.org).
-- Print its SQL with: ql3 attach --preset graphile-worker --dry-run
--
-- Revision: 2
-- Releases: graphile-worker 0.16 and later
-- Schema: graphile_worker
-- Table: _private_jobs
-- Columns: _private_jobs locked_at locked_by attempts max_attempts run_at last_error job_queue_id
-- Columns: _private_job_queues locked_at locked_by
-- Records: ql3_graphile_worker_connections
-- View: ql3_lost
-- Transition: ql3_put_back
-- Index: ql3_locked (locked_at, id) WHERE locked_at IS NOT NULL

-- Section: notes
-- Worker identity: start each worker with "ql3 run -- COMMAND", or add this option to run() or
-- runOnce(). It needs { EventEmitter } from "node:events" and os from "node:os".
--   events: new EventEmitter().on("worker:create", ({ ctx, worker: { workerPool, workerId } }) =>
--     workerPool._withPgClient((client) => client.query(
--       `INSERT INTO @schema@.ql3_workers VALUES ($1, $2, $3) ON CONFLICT DO NOTHING`,
--       [ctx ? workerPool.id : workerId, os.hostname(), process.pid])).catch(console.error)),
-- Timeout: graphile-worker still unlocks a live job after 4 hours, and has no setting for that
-- limit. Split longer jobs, or raise minResetLockedInterval and maxResetLockedInterval to make the
-- check rarer. It also runs soon after each worker starts.

-- Section: install
-- Include: incarnation

-- Include: deaths

-- Workers register the ID with which they lock jobs: their own in 0.16, their pool's from 0.17.
CREATE TABLE IF NOT EXISTS @schema@.ql3_workers (
  id   text PRIMARY KEY,
  host text NOT NULL,
  pid  integer NOT NULL
);

-- The "ql3 run" incarnation behind each such ID. Unwrapped workers write nothing here.
CREATE TABLE IF NOT EXISTS @schema@.@prefix@_connections (
  id          text PRIMARY KEY,
  incarnation text COLLATE "C",
  seen_at     timestamptz NOT NULL
);

-- Include: ownership

-- Revision 1 lacks these columns. Its rows have no known registration time.
ALTER TABLE @schema@.ql3_workers
  ADD COLUMN IF NOT EXISTS registered_at timestamptz,
  ADD COLUMN IF NOT EXISTS seen_at timestamptz NOT NULL DEFAULT now();
ALTER TABLE @schema@.ql3_workers ALTER COLUMN registered_at SET DEFAULT now();
CREATE INDEX IF NOT EXISTS ql3_workers_seen_at ON @schema@.ql3_workers (seen_at);
CREATE INDEX IF NOT EXISTS @prefix@_connections_seen_at ON @schema@.@prefix@_connections (seen_at);

-- An idle worker registers only once, so age alone does not show that it is gone. A registration
-- is pruned after a day without a job if it is a one-shot runner's, or if 10,000 are more recent.
CREATE OR REPLACE FUNCTION @schema@.@prefix@_registered() RETURNS trigger
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  busy constant text[] := ARRAY(SELECT DISTINCT locked_by FROM @table@
                                 WHERE locked_at IS NOT NULL AND locked_by IS NOT NULL);
  cutoff constant timestamptz := (SELECT seen_at FROM @schema@.ql3_workers
                                   WHERE id NOT LIKE 'otpool-%'
                                   ORDER BY seen_at DESC OFFSET 10000 LIMIT 1);
BEGIN
  UPDATE @schema@.ql3_workers SET seen_at = now()
   WHERE id = ANY (ARRAY(SELECT id FROM @schema@.ql3_workers
                          WHERE id = ANY (busy) AND seen_at < now() - interval '1 hour'
                            FOR UPDATE SKIP LOCKED));
  DELETE FROM @schema@.ql3_workers
   WHERE id = ANY (ARRAY(SELECT id FROM @schema@.ql3_workers
                          WHERE seen_at < now() - interval '1 day'
                            AND (id LIKE 'otpool-%' OR seen_at <= cutoff) AND id <> ALL (busy)
                          LIMIT 1000 FOR UPDATE SKIP LOCKED));
  RETURN NULL;
EXCEPTION WHEN serialization_failure THEN
  RETURN NULL;  -- The registration must succeed. A later one prunes.
END $$;
REVOKE ALL ON FUNCTION @schema@.@prefix@_registered() FROM PUBLIC;

DROP TRIGGER IF EXISTS ql3_registered ON @schema@.ql3_workers;
CREATE TRIGGER ql3_registered AFTER INSERT ON @schema@.ql3_workers
  FOR EACH ROW EXECUTE FUNCTION @schema@.@prefix@_registered();

-- Writes once an hour for each ID. A pruned row returns with the worker's next job.
CREATE OR REPLACE FUNCTION @schema@.@prefix@_taken() RETURNS trigger
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  PERFORM FROM @schema@.@prefix@_connections
    WHERE id = NEW.locked_by AND seen_at > now() - interval '1 hour';
  IF FOUND OR NEW.locked_by IS NULL OR NEW.locked_by = OLD.locked_by THEN
    RETURN NULL;
  END IF;
  INSERT INTO @schema@.@prefix@_connections
  VALUES (NEW.locked_by, @schema@.@prefix@_incarnation(), now())
      ON CONFLICT (id) DO UPDATE SET seen_at = excluded.seen_at;
  DELETE FROM @schema@.@prefix@_connections
   WHERE id = ANY (ARRAY(SELECT id FROM @schema@.@prefix@_connections AS c
                          WHERE seen_at < now() - interval '1 day'
                            AND NOT EXISTS (SELECT FROM @table@
                                             WHERE locked_at IS NOT NULL AND locked_by = c.id)
                          LIMIT 100 FOR UPDATE SKIP LOCKED));
  RETURN NULL;
END $$;

DROP TRIGGER IF EXISTS ql3_taken ON @table@;
CREATE TRIGGER ql3_taken AFTER UPDATE OF locked_by ON @table@
  FOR EACH ROW WHEN (current_setting('application_name') LIKE 'ql3:%')
  EXECUTE FUNCTION @schema@.@prefix@_taken();

-- Include: truncate

-- Running jobs. Only generated IDs identify a worker: several processes can share an ID that the
-- application chose. With useNodeTime, locked_at comes from the worker's clock and may be early.
CREATE OR REPLACE VIEW @source@ AS
SELECT j.id,
       j.attempts AS run_id,
       'locked'::text AS status,
       j.created_at,
       j.locked_at AS lost_at,
       w.host,
       w.pid,
       greatest(j.locked_at, w.registered_at) AS started_at,
       NULL::text AS worker_name,
       c.incarnation,
       i.incarnation_state,
       i.incarnation_status
  FROM @table@ AS j
 CROSS JOIN LATERAL (
         SELECT j.locked_by LIKE 'pool-%' OR j.locked_by LIKE 'otpool-%'
             OR (j.locked_by LIKE 'worker-%' AND octet_length(j.locked_by) = 25
                 AND translate(substr(j.locked_by, 8), '0123456789abcdef', '') = '')
       ) AS locker (is_generated)
  LEFT JOIN @schema@.ql3_workers AS w ON w.id = j.locked_by AND locker.is_generated
  LEFT JOIN @schema@.@prefix@_connections AS c ON c.id = j.locked_by AND locker.is_generated
  LEFT JOIN @schema@.@prefix@_incarnation_states AS i ON i.incarnation = c.incarnation
 WHERE j.locked_at IS NOT NULL;

-- Unlocks the job and its named queue. A job has failed for good when it has no attempts left;
-- graphile-worker's permanently_fail_jobs() marks it in the same way.
CREATE OR REPLACE FUNCTION @transition@(
  judged_id text, judged_run text, judged_lost_at timestamptz, verdict text, evidence jsonb)
RETURNS boolean LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  job record;
  death record;
BEGIN
  SELECT id, attempts, max_attempts, run_at, job_queue_id, locked_by INTO job
    FROM @table@
   WHERE id = judged_id::bigint AND attempts = judged_run::integer AND locked_at = judged_lost_at
     FOR UPDATE;
  IF NOT FOUND THEN
    RETURN false;
  END IF;
  death := @schema@.@prefix@_count_death(judged_id, job.attempts >= job.max_attempts);
  IF death.deaths > 1 THEN
    job.run_at := greatest(now(), job.run_at) + exp(least(job.attempts, 10)) * interval '1 second';
  END IF;
  IF death.failed THEN
    job.attempts := greatest(job.attempts, job.max_attempts);
  END IF;

  UPDATE @table@
     SET locked_at = NULL,
         locked_by = NULL,
         last_error = concat('worker died: ', evidence),
         attempts = job.attempts,
         run_at = job.run_at
   WHERE id = job.id;
  IF job.job_queue_id IS NOT NULL THEN
    UPDATE @schema@._private_job_queues
       SET locked_at = NULL, locked_by = NULL
     WHERE id = job.job_queue_id AND locked_by = job.locked_by;
  END IF;
  -- The random number keeps PostgreSQL from merging the notifications of one transaction.
  PERFORM pg_notify('jobs:insert', format('{"r": %s, "count": 1}', random()));
  RETURN true;
END $$;

-- Section: remove
-- Include: remove

DROP TABLE IF EXISTS @schema@.ql3_workers;
DROP FUNCTION IF EXISTS @schema@.@prefix@_registered();
