"""A watched job table whose workers are psql sessions, for the tests of ql3 doctor and of --notify."""

import contextlib
import itertools
import json
import os
import signal
from pathlib import Path

import tap
from watched import Watched, until
from wrapped import PROGRAM, Logged

JOBS = "CREATE TABLE jobs (id bigint PRIMARY KEY, status text NOT NULL DEFAULT 'queued', run_at timestamptz DEFAULT now())"
TABLE = ("--table", "jobs", "--running", "status = 'running'", "--requeue", "status = 'queued'")
job_ids = itertools.count(1000)


def psql_of(wrapper):
    return next(pid for pid in wrapper.tree() if Path(f"/proc/{pid}/comm").read_text() == "psql\n")


class Examined(Watched):
    def __init__(self, server, tables=JOBS):
        super().__init__(server, tables)

    def watch(self, *words, **options):
        process = super().watch(*words, **options)
        until(lambda: "no_watcher" not in self.failures(), "the watcher's first report")
        return process

    def pooled_url(self, pooler):
        return f"postgres://visitor@/{self.database}?host={pooler.host}&port={pooler.port}"

    def worker(self, *options, wrapped=True, url=None, keeps=False, **environment):
        """Finishes two jobs, with `keeps` takes a third, and stays connected."""
        jobs = [next(job_ids) for _ in range(3 if keeps else 2)]
        self.db.rows("INSERT INTO jobs (id) SELECT unnest(%s)", jobs)
        steps = [f"UPDATE jobs SET status = '{status}' WHERE id = {job}" for job in jobs for status in ("running", "done")]
        command = ["psql", "-Xq", url or self.url, *(f"-c{step}" for step in steps[:5]), r"-c\echo worked", "-f-"]
        process = Logged([PROGRAM, "run", *options, "--", *command] if wrapped else command, env={"QL3_DSN": self.url, **environment})
        self.processes.append(process)
        process.expect("worked")
        process.job = jobs[-1]
        return process

    def stop(self, process):
        process.terminate()
        process.wait(tap.DEADLINE)

    def crash(self, worker):
        """Kills a wrapped worker, and waits until its job is requeued."""
        os.kill(psql_of(worker), signal.SIGKILL)
        until(lambda: self.db.value("SELECT status <> 'running' FROM jobs WHERE id = %s", worker.job), "the requeue")

    def findings(self, *words):
        return json.loads(self.ql3("doctor", "--json", *words, codes=(0, 1)))["findings"]

    def failures(self, *words):
        return {each["check"] for each in self.findings(*words) if each["level"] == "fail"}

    def passes(self, name):
        with contextlib.suppress(TimeoutError):
            until(lambda: self.ql3("doctor", codes=(0, 1)) and self.processes[-1].returncode == 0, name)
        said = self.processes[-1].output()
        tap.ok(self.processes[-1].returncode == 0 and "FAIL" not in said, name, said)
        return said
