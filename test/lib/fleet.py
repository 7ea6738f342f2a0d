"""A source whose jobs name real processes of this host, for the tests of surveys."""

import atexit
import socket
import subprocess

from program import Stage

HOST = socket.gethostname()

TASKS = """
CREATE TABLE tasks (id bigserial PRIMARY KEY, attempt int NOT NULL DEFAULT 1, status text NOT NULL DEFAULT 'running',
  started_at timestamptz NOT NULL DEFAULT clock_timestamp(), worker_name text, incarnation text, incarnation_state text);
CREATE INDEX ON tasks (started_at, id) WHERE status = 'running';
CREATE VIEW running_tasks AS
  SELECT id, attempt AS run_id, status, started_at AS created_at, started_at AS lost_at, started_at,
         worker_name, incarnation, incarnation_state
    FROM tasks WHERE status = 'running';
CREATE FUNCTION requeue_task(job text, run text, lost_at timestamptz, verdict text, evidence jsonb)
RETURNS boolean LANGUAGE sql AS $$
  UPDATE public.tasks SET status = 'queued'
   WHERE id = job::bigint AND attempt = run::int AND started_at = lost_at AND status = 'running' RETURNING true $$;
ALTER TABLE tasks OWNER TO app;
ALTER VIEW running_tasks OWNER TO app;
ALTER FUNCTION requeue_task OWNER TO app;
SELECT ql3.ql3_attach_source('task', 'running_tasks', 'requeue_task(text,text,timestamptz,text,jsonb)');
"""


class Fleet(Stage):
    def __init__(self, name, *settings):
        super().__init__(name, *settings)
        self.ask(TASKS)

    def reset(self):
        for run in self.runs:
            run.end()
        self.ask("TRUNCATE tasks RESTART IDENTITY")
        for table in ("run_recovery_controls", "judgements", "worker_checks", "supervisor_presence", "worker_sightings"):
            self.ask(f"DELETE FROM ql3.{table}")

    def add_tasks(self, worker_name, count=1):
        self.ask("INSERT INTO tasks (worker_name) SELECT %s FROM generate_series(1, %s)", worker_name, count)

    def worker(self, tasks):
        process = subprocess.Popen(["sleep", "3600"])
        atexit.register(process.kill)
        self.add_tasks(f"{HOST}:{process.pid}", tasks)
        return process

    def count(self, rows):
        return self.value(f"SELECT count(*) FROM {rows}")
