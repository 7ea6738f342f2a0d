"""Supervisors that run the tutorial's loop against the real extension, on a server whose clock moves only when they move it."""
import atexit
import dataclasses
import math
import mmap
import os
import shutil
import subprocess
import tempfile
import time
from pathlib import Path
from unittest import mock

from stress import run
from tap import HERE

RECHECK = 10
SCHEMA = """
CREATE TABLE jobs (id bigserial PRIMARY KEY, attempt int DEFAULT 1, status text DEFAULT 'running', host text,
                   is_dead boolean DEFAULT false, started_at timestamptz DEFAULT clock_timestamp());
CREATE INDEX ON jobs (started_at, id) WHERE status = 'running';
CREATE VIEW running_jobs AS
  SELECT id, attempt AS run_id, status, started_at AS created_at, started_at AS lost_at, host, is_dead FROM jobs WHERE status = 'running';
CREATE FUNCTION requeue(job text, run text, lost_at timestamptz, verdict text, evidence jsonb) RETURNS boolean LANGUAGE plpgsql AS $$
BEGIN
  UPDATE public.jobs SET status = 'queued' WHERE (id, attempt, started_at, status) = (job::bigint, run::int, lost_at, 'running');
  RETURN FOUND;
END $$;
SELECT ql3.ql3_attach_source('job', 'running_jobs', 'requeue'::regproc)"""
RESET = """DROP TABLE IF EXISTS jobs CASCADE; DROP FUNCTION IF EXISTS requeue; DEALLOCATE ALL;
TRUNCATE ql3.run_recovery_controls, ql3.judgements, ql3.recovery_pages;
SELECT ql3.ql3_detach_source(kind) FROM ql3.job_kinds;
PREPARE claim AS SELECT id, version, source ->> 'host', (source -> 'is_dead')::boolean, token
                   FROM ql3.ql3_claim($1, $2, '5 min', kinds => '{job}');
PREPARE settle AS SELECT result FROM ql3.ql3_settle_page($1::varchar, $2, $3, $4, $5, $6, $7, NULL, $8)"""


class SteppedClock:
    def __init__(self):
        # The server's user must be able to read these files.
        self.place = Path(tempfile.mkdtemp(prefix="ql3.", dir="/tmp"))
        atexit.register(shutil.rmtree, self.place, True)
        subprocess.run(["g++", "-std=c++23", "-O1", "-shared", "-fPIC", "-o", self.place / "clock.so", f"{HERE}/stepped_clock.cpp"], check=True)
        (self.place / "time").write_bytes(bytes(16))
        for path in self.place, *self.place.iterdir():
            path.chmod(0o755)
        with open(self.place / "time", "r+b") as file:
            self.words = memoryview(mmap.mmap(file.fileno(), 16)).cast("q")

    def preloaded(self):
        """A server that is started in this context has the clock, which runs normally until the first step."""
        return mock.patch.dict(os.environ, LD_PRELOAD=str(self.place / "clock.so"), QL3_CLOCK=str(self.place / "time"))

    def step(self, seconds):
        self.words[1] = (self.words[1] or time.time_ns() // 1000) + max(1, round(seconds * 1e6))


@dataclasses.dataclass
class Host:
    """All times are seconds."""
    name: str
    jobs: int
    probe: float  # for each of its own jobs
    batch: int = 16
    pause: float = 0  # after every batch
    idle: float = 1  # after a batch that was not full
    handover: float = 0.002  # for each other job
    down: float = math.inf  # its supervisor claims nothing from this time on
    up: float = math.inf  # until this one


class Fleet:
    def __init__(self, db, clock, hosts):
        self.db, self.clock, self.now = db, clock, 0
        self.checks = {}  # for each job: its host, and the times of its start and its checks
        self.turns = [[0, self.supervise(host)] for host in hosts]
        clock.step(1)
        run(db, f"{RESET}; {SCHEMA}")
        for host in hosts:
            self.add_jobs(host, host.jobs)

    def add_jobs(self, host, count):
        self.clock.step(0)
        ids = [job for job, in run(self.db, "INSERT INTO jobs (host) SELECT %s FROM generate_series(1, %s) RETURNING id::text", host.name, count)]
        self.checks.update({job: (host, [self.now]) for job in ids})
        return ids

    def claim(self, owner, batch):
        return run(self.db, "EXECUTE claim(%s, %s)", owner, batch)

    def settle(self, host, jobs):
        rows = []
        for job, version, its_host, is_dead, _ in jobs:
            if its_host == host.name:
                rows.append(("job", job, version, "not_running" if is_dead else "running", RECHECK, its_host))
                self.checks[job][1].append(self.now)
            else:
                rows.append(("job", job, version, "unknown", 0, its_host))
        arrays = ["{" + ",".join(map(str, column)) + "}" for column in zip(*rows, strict=True)]
        results = run(self.db, "EXECUTE settle(%s, %s, %s, %s, %s, %s, %s, %s)", f"{host.name}:main", jobs[0][4], *arrays)
        assert set(results) <= {("settled",), ("concluded",)}, results

    def supervise(self, host):
        """Yields the time that each step takes."""
        while True:
            if host.down <= self.now < host.up:
                yield host.up - self.now
            jobs = self.claim(f"{host.name}:main", host.batch)
            if jobs:
                yield sum(host.probe if job[2] == host.name else host.handover for job in jobs)
                self.settle(host, jobs)
            yield host.pause + host.idle * (len(jobs) < host.batch)

    def run(self, seconds):
        end = self.now + seconds
        while self.now < end:
            turn = min(self.turns, key=lambda each: each[0])
            self.clock.step(min(turn[0], end) - self.now)
            self.now = min(turn[0], end)
            if turn[0] <= end:
                turn[0] += next(turn[1])
