"""A job table for workers that leave processes behind, and the deploys that every service manager is tried with."""

import shutil
import subprocess
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import tap
from wrapped import ENVIRONMENT, PROGRAM, SCRATCH, Session, dead, dsn_of, until

MODES = {"bare": "", "presume": "--presume-dead 12s"}
DEPLOYS = {
    "dies, and its job's program runs on": "./worker JOB program",
    "dies beside an idle forked pool": "./worker JOB pool",
    "dies beside a child with its own session": "./worker JOB listener",
    "dies, and its forked child marks the job": "./worker JOB fork",
    "is below a script": "/bin/sh -c './worker JOB drains; true'",
    "is below a script, and connects for each statement": "/bin/sh -c './worker JOB drains brief; true'",
}


class Site:
    def __init__(self, name, installer=PROGRAM):
        self.server = tap.Throwaway(name, "fsync=off", "max_connections=200")
        Session(dsn_of(self.server)).rows("CREATE ROLE app LOGIN")
        Session(dsn_of(self.server)).rows("CREATE DATABASE app OWNER app")
        self.dsn = dsn_of(self.server, "app", "app")
        self.db = Session(self.dsn)
        self.db.rows("CREATE TABLE jobs (id text PRIMARY KEY, status text NOT NULL DEFAULT 'queued', note text)")
        self.folder = SCRATCH / "work"
        self.folder.mkdir()
        self.folder.chmod(0o777)
        shutil.copy(Path(__file__).with_name("worker"), self.folder)
        self.environment = {"DATABASE_URL": self.dsn, "QL3_STATE_DIR": str(SCRATCH / "state")}
        self.ql3("setup", "--yes", "--table", "jobs", "--running", "status = 'running'", "--requeue", "status = 'queued'", program=installer)

    def ql3(self, *words, program=PROGRAM):
        return subprocess.run([program, *words], env=ENVIRONMENT | self.environment, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                              text=True, timeout=tap.DEADLINE, check=False).stdout


class Job:
    def __init__(self, site, name):
        self.site, self.name = site, name

    def add(self):
        self.site.db.rows("INSERT INTO jobs VALUES (%s)", self.name)
        return self

    def events(self, event):
        """The PID and the tag of each."""
        file = self.site.folder / f"{event}-{self.name}"
        return [line.split() for line in file.read_text().split("\n")[:-1]] if file.exists() else []

    def await_event(self, event, count=1, limit=tap.DEADLINE):
        until(lambda: len(self.events(event)) >= count, f"{self.name}: {event} {count} times", limit=limit)

    def allow(self, step="go"):
        (self.site.folder / f"{step}-{self.name}").touch()

    def status(self):
        return self.site.db.value("SELECT status FROM jobs WHERE id = %s", self.name)

    def live_helpers(self):
        return [int(pid) for pid, _ in self.events("helper") if not dead([int(pid)])]

    def wrapper(self, expression, nth=0, event="ready"):
        return self.site.db.value(f"SELECT {expression} FROM ql3_queue_jobs.ql3_jobs_incarnations WHERE left(id, 20) = %s",
                                  self.events(event)[nth][1])

    def await_renewal(self, nth=0):
        """Or the end of that wrapper."""
        before = until(lambda: self.wrapper("renewed_at", nth), "the registration")
        until(lambda: self.wrapper("ended_at", nth) or self.wrapper("renewed_at", nth) > before, f"{self.name}: a renewal")

    def finish(self):
        self.allow()
        until(lambda: self.status() == "done", f"{self.name}: the end")

    def deploy(self, restart, wanted):
        """Restarts the worker during the job. Returns the job's status, and how often it has started and ended.

        cut: the job runs again. finishes: its first run ends. waits: it stays, beside the keeper. stuck: nothing has recorded its end.
        """
        self.await_event("ready")
        self.add().await_event("started")
        self.await_renewal()
        restart()
        if wanted == "cut":
            self.await_event("started", 2, limit=tap.DEADLINE + 60)
        elif wanted == "stuck":
            self.await_event("ready", 2)
            self.await_renewal(1)
        else:
            until(lambda: self.wrapper("wait_status IS NOT NULL"), f"{self.name}: the keeper's question")
            self.await_renewal()
        if wanted in ("cut", "finishes"):
            self.finish()
        return self.status(), len(self.events("started")), len(self.events("ended"))


def check_deploys(site, trials, restart):
    """`trials` has a title and the wanted fate for each job's name. All run at once, because most only wait."""
    results = {"cut": ("done", 2, 1), "finishes": ("done", 1, 1), "waits": ("running", 1, 0), "stuck": ("running", 1, 0)}

    def run(name):
        try:
            return Job(site, name).deploy(lambda: restart(name), trials[name][1])
        except TimeoutError as error:
            return str(error)

    with ThreadPoolExecutor(len(trials)) as pool:
        for (title, wanted), result in zip(trials.values(), pool.map(run, trials), strict=True):
            tap.same(result, results[wanted], f"{title}: {wanted}")
