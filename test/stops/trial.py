"""Stops one command on one platform, in a private PID namespace, and finds the fates of its jobs."""

import contextlib
import fcntl
import itertools
import json
import os
import shlex
import shutil
import signal
import sys
import time
from pathlib import Path

import tap
from cases import FILES, PLATFORMS
from wrapped import PROGRAM, SCRATCH, Logged, Session, dsn_of, send, stat, until

# Best first. A job that was "cut" runs again, "repeat" has stored its rows and runs again, and "lost" is done without them.
FATES = ["ok", "log lost", "cut", "failed", "repeat", "lost", "half", "requeued alive"]
UNSHARE = ["unshare", *["--map-root-user"] * (os.geteuid() != 0), "--pid", "--kill-child", "--mount-proc"]
ROWS = 2000
numbers = itertools.count(1)


class Site:
    def __init__(self):
        server = tap.Throwaway("run_stops", "fsync=off", "max_connections=200", "autovacuum=off", "jit=off")
        self.dsn, programs = dsn_of(server), SCRATCH / "bin"
        Session(self.dsn).rows("""
            CREATE TABLE jobs (id integer PRIMARY KEY, status text);
            CREATE FUNCTION paused(n integer, trial integer) RETURNS text LANGUAGE plpgsql AS $$
            BEGIN
              IF n = 1000 THEN PERFORM pg_advisory_xact_lock_shared(trial); END IF;
              RETURN md5(n::text);
            END $$""")
        programs.mkdir()
        shutil.copy(Path(__file__).with_name("mock"), programs)
        for role in "worker", "produce", "upload", "platform":
            (programs / role).symlink_to("mock")
        self.environment = {"QL3_DSN": self.dsn, "PGHOST": server.host, "PGPORT": server.port, "PGUSER": "postgres",
                            "PATH": f"{programs}:{server.programs}:{os.path.dirname(sys.executable)}:{os.environ['PATH']}"}
        setup = Logged([PROGRAM, "setup", "--yes", "--table", "jobs", "--running", "status = 'running'", "--requeue", "status = 'queued'"],
                       env=self.environment)
        assert setup.wait(tap.DEADLINE) == 0, setup.output()


def wait_at_most(seconds, condition):
    with contextlib.suppress(TimeoutError):
        until(condition, "a condition that need not come", limit=seconds, pause=0.2)


class Trial:
    """The first job is halfway at the stop signal, and can go on 1.5 s later, or after the grace period if it outlasts that.

    Only a worker that was not stopped takes the second job, which always outlasts the grace period.
    """

    def __init__(self, site, case, platform, prefix):
        self.case, self.platform, self.number = case, platform, next(numbers)
        self.db, self.place = Session(site.dsn), SCRATCH / str(self.number)
        self.is_requeued_alive = False
        self.place.mkdir()
        command = case.command
        files = FILES | {"package.json": json.dumps({"scripts": {"start": command.removeprefix("npm: ")}})}
        for name, text in files.items():
            (self.place / name).write_text(text)
        if command.startswith("npm: "):
            command = "npm start --silent --no-update-notifier"
        self.gates = [(self.place / f"gate{job}").open("w") for job in (1, 2)]
        for gate in self.gates:
            fcntl.flock(gate, fcntl.LOCK_EX)
        self.db.rows(f"INSERT INTO jobs VALUES ({self.number}1, 'new'), ({self.number}2, 'new'); SELECT pg_advisory_lock({self.number})")
        self.box = Logged(["env", "--default-signal", *UNSHARE, "setsid", *shlex.split(f"{PLATFORMS[platform]} {prefix} {command}")],
                          cwd=self.place, env=site.environment | {"JOB": case.job, "TRIAL": str(self.number), "HOME": str(self.place)})

    def has(self, file):
        return (self.place / file).exists()

    def is_locked(self, file):
        try:
            with (self.place / file).open() as opened:
                fcntl.flock(opened, fcntl.LOCK_SH | fcntl.LOCK_NB)
        except OSError as error:
            return isinstance(error, BlockingIOError)
        return False

    def has_ended(self):
        return self.box.poll() is not None

    def statuses(self):
        return [status for (status,) in self.db.rows("SELECT status FROM jobs WHERE id / 10 = %s ORDER BY id", self.number)]

    def is_idle(self):
        return self.has_ended() or not self.is_locked("part") and all(stat(pid)[0] not in "RD" for pid in self.box.tree())

    def settle(self, seconds):
        """Waits for that long, and on a busy machine until the processes have done what they can."""
        wait_at_most(seconds, self.has_ended)
        for _ in range(2):
            wait_at_most(10, self.is_idle)
            time.sleep(0 if self.has_ended() else 0.15)
        self.is_requeued_alive |= "queued" in self.statuses() and self.is_locked("alive")

    def open_first_gate(self):
        self.gates[0].close()
        self.db.rows("SELECT pg_advisory_unlock_all()")

    def stop(self):
        until(lambda: self.has("halfway1") or self.has("receiving") or self.has_ended(), "the middle of the job")
        assert not self.has_ended(), self.box.output()
        self.settle(0)
        first = self.box.tree()[1:2]
        send(first, signal.SIGTERM)
        self.settle(1.5)
        if not self.case.outlasts_grace:
            self.open_first_gate()
        self.settle(1.8)
        if not self.has_ended():
            send(first, signal.SIGUSR1 if PLATFORMS[self.platform].startswith("platform") else signal.SIGKILL)
        self.settle(0.4)
        self.open_first_gate()
        self.gates[1].close()
        self.settle(1.5 if self.case.outlasts_grace else 0.4)

    def first_fate(self, by_status):
        if self.is_requeued_alive:
            return "requeued alive"
        if self.has("stored") and len((self.place / "stored").read_text().splitlines()) != ROWS:
            return "half"
        if self.case.job and self.has("stored") != (by_status == "ok"):
            return "repeat" if self.has("stored") else "lost"
        if by_status == "ok" and self.has("log") and "finished 1" not in (self.place / "log").read_text():
            return "log lost"
        return by_status

    def fates(self):
        """Runs the trial, and returns the fates of both jobs."""
        with contextlib.closing(self.db.connection):
            try:
                self.stop()
            finally:
                self.box.end()
            first, second = ({"new": "ok", "done": "ok", "failed": "failed"}.get(status, "cut") for status in self.statuses())
            self.db.rows("UPDATE jobs SET status = 'over' WHERE id / 10 = %s", self.number)
            return self.first_fate(first), second
