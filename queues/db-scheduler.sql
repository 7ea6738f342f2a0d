-- Preset for db-scheduler (https://github.com/kagkarlsson/db-scheduler).
--
-- Requeue and count_failure do what the default handler, ReviveDeadExecution, does. The table has no failed state.
--
-- Releases: db-scheduler 16
-- Schema: public
-- Table: scheduled_tasks
-- Columns: scheduled_tasks task_name task_instance task_data execution_time picked picked_by
-- Columns: scheduled_tasks last_success last_failure consecutive_failures:integer last_heartbeat
-- Columns: scheduled_tasks version:integer
-- Queue: task_name
-- Running: picked
-- Requeue: picked = false, picked_by = NULL, last_heartbeat = NULL, execution_time = pg_catalog.now(),
-- Requeue: version = version OPERATOR(pg_catalog.+) 1
-- Former-requeue: picked = false, picked_by = NULL, last_heartbeat = NULL, execution_time = pg_catalog.now(),
-- Former-requeue: last_failure = pg_catalog.now(), consecutive_failures = coalesce(consecutive_failures, 0) OPERATOR(pg_catalog.+) 1,
-- Former-requeue: version = version OPERATOR(pg_catalog.+) 1
-- Worker: picked_by
-- Started: last_heartbeat
-- Type: task_name
-- Waiting: NOT picked
-- Due: execution_time::timestamptz
-- Own-worker: picked_by::text, NULL::timestamptz, last_heartbeat::timestamptz
-- Deletes-finished: yes

-- Section: notes
-- Timeout: db-scheduler still restarts a live execution that misses its heartbeats.
-- Limitation: SQL cannot call a task's onDeadExecution handler. ql3 revives every task, also one
-- with CancelDeadExecution. Do not set up a table with a task that must not repeat.

-- Section: install
-- A failure handler may delete the task once this count reaches its limit. A user's own --requeue decides the count.
CREATE OR REPLACE FUNCTION ql3_home.count_failure(job_id text, job_keys text[]) RETURNS void
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  its_name text;
  its_instance text;
BEGIN
  IF ql3_given.has_own_requeue() THEN
    RETURN;
  END IF;
  SELECT task_name, task_instance INTO its_name, its_instance FROM ql3_home.find_row(NULL::ql3_queue.jobs, job_id, job_keys);
  PERFORM ql3_home.enter_owner_path();
  EXECUTE format('UPDATE %s SET last_failure = $3, consecutive_failures = coalesce(consecutive_failures, 0) OPERATOR(pg_catalog.+) 1
                   WHERE task_name OPERATOR(pg_catalog.=) $1 AND task_instance OPERATOR(pg_catalog.=) $2', 'ql3_queue.jobs')
    USING its_name, its_instance, pg_catalog.now();
END $$;
