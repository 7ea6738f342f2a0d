-- Graphile Worker 0.16 to 0.18 (https://worker.graphile.org). By itself it waits 4 hours for a worker that died.
-- Its workers have random names, so each says who it is: with an option of run({ … }), below import { EventEmitter } from "node:events"
-- and import os from "node:os":
--   events: new EventEmitter().on("pool:listen:success", ({ workerPool, client }) => client.once("drain", () => client.query(
--     "INSERT INTO graphile_worker.ql3_workers VALUES ($1, $2, $3) ON CONFLICT DO NOTHING",
--     [workerPool.id, os.hostname(), process.pid]).catch(console.error))),
-- Undo: DROP VIEW IF EXISTS graphile_worker.ql3_lost;
-- Undo: DROP FUNCTION IF EXISTS graphile_worker.ql3_put_back(text,text,timestamptz,text,jsonb);
-- Undo: DROP INDEX IF EXISTS graphile_worker.ql3_locked;
-- Undo: DROP TABLE IF EXISTS graphile_worker.ql3_workers;
BEGIN; SET LOCAL search_path = pg_catalog, pg_temp;
SELECT ql3.ql3_run_as_owner('graphile_worker._private_jobs', $preset$
DO $$ BEGIN
  PERFORM locked_at, locked_by, attempts, run_at, last_error, job_queue_id FROM graphile_worker._private_jobs LIMIT 0;
  PERFORM id, locked_at, locked_by FROM graphile_worker._private_job_queues LIMIT 0;
EXCEPTION WHEN undefined_table OR undefined_column THEN
  RAISE 'no graphile-worker that this preset knows (0.16 to 0.18): %', SQLERRM;
END $$;

CREATE TABLE graphile_worker.ql3_workers (id text PRIMARY KEY, host text NOT NULL, pid int NOT NULL);
CREATE INDEX IF NOT EXISTS ql3_locked ON graphile_worker._private_jobs (locked_at, id) WHERE locked_at IS NOT NULL;
CREATE VIEW graphile_worker.ql3_lost AS
SELECT j.id, j.attempts AS run_id, 'locked'::text AS status, j.created_at, j.locked_at AS lost_at, w.host, w.pid, j.locked_at AS started_at
  FROM graphile_worker._private_jobs AS j LEFT JOIN graphile_worker.ql3_workers AS w ON w.id = j.locked_by
 WHERE j.locked_at <= statement_timestamp() - interval '10 s';

-- As a job that failed: it waits as long, and its queue is free again. (A queue is locked at the moment its job is.)
CREATE FUNCTION graphile_worker.ql3_put_back(judged_id text, judged_run text, judged_lost_at timestamptz, verdict text, evidence jsonb)
RETURNS boolean LANGUAGE sql AS $$
  WITH job AS (
    UPDATE graphile_worker._private_jobs SET locked_at = NULL, locked_by = NULL, last_error = 'worker died: ' || evidence::text,
           run_at = greatest(now(), run_at) + exp(least(attempts, 10)) * interval '1 s'
     WHERE id = judged_id::bigint AND attempts = judged_run::int AND locked_at = judged_lost_at RETURNING job_queue_id
  ), queue AS (
    UPDATE graphile_worker._private_job_queues AS q SET locked_at = NULL, locked_by = NULL
      FROM job WHERE q.id = job.job_queue_id AND q.locked_at = judged_lost_at)
  SELECT true FROM job $$;
$preset$);
SELECT ql3.ql3_attach_source('graphile_worker', 'graphile_worker.ql3_lost', 'graphile_worker.ql3_put_back(text,text,timestamptz,text,jsonb)');
COMMIT;
