"""A source whose jobs name their workers, for tests of the built-in probes."""

import atexit
import re
import subprocess

from program import PROGRAM
from tap import ok, until

IDENTITY = "worker_name, host, pid, pod, namespace, pod_uid, boot_id, pid_namespace, incarnation, incarnation_state"
SOURCE = """
CREATE TABLE {kind} (id text PRIMARY KEY, status text NOT NULL DEFAULT 'running', lost_at timestamptz NOT NULL DEFAULT now(),
  started_at timestamptz DEFAULT now(), worker_name text, pod text, namespace text, pod_uid text, boot_id text, pid_namespace text,
  host text, pid integer, incarnation text, incarnation_state text, evidence jsonb);
CREATE INDEX ON {kind} (lost_at, id) WHERE status = 'running';
CREATE VIEW running_{kind} AS SELECT id, id AS run_id, status, lost_at AS created_at, lost_at, started_at, {identity}
  FROM {kind} WHERE status = 'running';
CREATE FUNCTION requeue_{kind}(text, text, timestamptz, text, jsonb) RETURNS boolean LANGUAGE sql AS
$$ UPDATE public.{kind} SET status = 'requeued', evidence = $5 WHERE id = $1 AND lost_at = $3 RETURNING true $$;
ALTER TABLE {kind} OWNER TO app;
ALTER VIEW running_{kind} OWNER TO app;
ALTER FUNCTION requeue_{kind} OWNER TO app;
SELECT ql3.ql3_attach_source('{kind}', 'running_{kind}', 'requeue_{kind}'::regproc)
"""


class Jobs:
    """The jobs of one kind. A job's id describes its case."""

    def __init__(self, stage, kind, program=PROGRAM):
        self.stage, self.kind, self.program = stage, kind, program
        stage.ask(SOURCE.format(kind=kind, identity=IDENTITY))

    def add(self, job, worker_name=None, **columns):
        columns = {"id": job, "worker_name": worker_name, **columns}
        self.stage.ask(f"INSERT INTO {self.kind} ({', '.join(columns)}) VALUES %s", tuple(columns.values()))
        return job

    def command(self, probe, *options):
        choice = ["--probe", f"{self.kind}={probe}"] if probe else ["--kind", self.kind]
        return [self.program, "supervise", "--dsn", self.stage.dsn(), *choice, *options]

    def supervise(self, probe, *options, prefix=()):
        with open(self.stage.file(f"{self.kind}.log"), "a", encoding="utf-8") as log:
            child = subprocess.Popen([*prefix, *self.command(probe, *options)], stdout=log, stderr=log, env=self.environment())
        atexit.register(lambda: (child.kill(), child.wait()))
        return child

    def environment(self):
        """Keeps a test that itself runs in a pod away from that cluster."""
        return {name: value for name, value in self.stage.environment.items() if not name.startswith("KUBERNETES_")}

    def dry_run(self, probe, *options, prefix=()):
        """Returns "verdict: reason" for each job, and the whole output under the empty key."""
        output = subprocess.run([*prefix, *self.command(probe, *options), "--dry-run", "--page", "128", "--probe-timeout", "25s"],
                                check=False, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, env=self.environment()).stdout
        return {"": output, **dict(re.findall(rf"^{self.kind} (.+?): (.*)$", output, re.M))}

    def log(self):
        return self.stage.read(f"{self.kind}.log")

    def state(self, job):
        """Returns "requeued", or what the supervisor last found for the job's worker."""
        return self.stage.value(f"""
            SELECT CASE WHEN j.status = 'requeued' THEN j.status ELSE coalesce(w.state || ': ' || w.reason, 'unchecked') END
              FROM {self.kind} AS j
              LEFT JOIN ql3.workers AS w ON w.kind = %s AND jsonb_strip_nulls(w.worker::jsonb) =
                   (SELECT jsonb_strip_nulls(to_jsonb(i)) FROM (SELECT {IDENTITY}) AS i)
             WHERE j.id = %s""", self.kind, job)

    def expect(self, job, pattern):
        """Waits until the job's state begins with the pattern. A job that was requeued instead fails at once."""
        try:
            until(lambda: re.match(f"{pattern}|requeued", self.state(job)), job, pause=0.2)
        except TimeoutError:
            pass
        state = self.state(job)
        ok(re.match(pattern, state), f"{job}: {pattern}", state)


def interleave(*scenarios):
    """Runs generators in turn, each up to its next yield, so that their waiting overlaps."""
    running = list(scenarios)
    while running:
        running = [one for one in running if next(one, StopIteration) is not StopIteration]


def stop(supervisor):
    supervisor.terminate()
    supervisor.wait()
