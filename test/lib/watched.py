"""A queue's database without the extension, watched by `ql3 watch` as the owner of its tables."""

import itertools
import os
import re
import socket
import sys
import traceback
from pathlib import Path

import tap
from private_server import private_programs
from queue_database import QueueDatabase
from wrapped import PROGRAM, SCRATCH, Logged, Session, dead, dsn_of

PASSWORD = "correct-horse-battery"
PROBE = "process:" + ("" if os.readlink("/proc/self/ns/pid") == "pid:[4026531836]" else "container")
ALIVE, DEAD = (f"{socket.gethostname()}:{pid}" for pid in (os.getpid(), 4194303))
OWN_QUEUE = ("--kind", "job", "--view", "running", "--transition", "requeue")
NAMED_TABLES = """
CREATE TABLE jobs (id bigint PRIMARY KEY, worker text, attempt int DEFAULT 1, state text DEFAULT 'running',
                   taken_at timestamptz DEFAULT clock_timestamp(), requeues int DEFAULT 0);
CREATE INDEX ON jobs (taken_at, id) WHERE state = 'running';
CREATE VIEW running AS
  SELECT id, attempt AS run_id, state AS status, taken_at AS created_at, taken_at AS lost_at,
         taken_at AS started_at, worker AS worker_name FROM jobs WHERE state = 'running';
CREATE FUNCTION requeue(judged_id text, judged_run text, judged_lost_at timestamptz, verdict text, evidence jsonb)
RETURNS boolean LANGUAGE sql AS $$
  UPDATE public.jobs SET state = 'queued', requeues = requeues + 1
   WHERE id = $1::bigint AND attempt = $2::int AND taken_at = $3 AND state = 'running' RETURNING true $$"""
# DEAD was never seen alive, so only a column of its own makes its number a PID.
HOST_AND_PID = "split_part(worker, ':', 1)::varchar AS host, nullif(split_part(worker, ':', 2), '')::int AS pid"
TABLES = NAMED_TABLES.replace("worker AS worker_name", HOST_AND_PID)
numbers = itertools.count()


def until(condition, what):
    return tap.until(condition, what, limit=int(os.environ.get("PATIENCE", "90")), pause=0.2)


def postmaster_of(data):
    return int(Path(data, "postmaster.pid").read_text().split()[0])


def start_server(name, *settings):
    server = tap.Throwaway(name, "fsync=off", *settings)
    rules = Path(server.data, "pg_hba.conf")
    rules.write_text("local all app md5\nhostssl all app 127.0.0.1/32 md5\nlocal all all trust\nlocal replication all trust\n")
    Session(dsn_of(server)).rows("CREATE ROLE app LOGIN PASSWORD %s; SELECT pg_reload_conf()", PASSWORD)
    return server


class Watched(QueueDatabase):
    def __init__(self, server, tables=TABLES, via=None):
        super().__init__(server, f"watched_{next(numbers)}")
        self.state = SCRATCH / f"{self.database}, with a name that is too long for a socket{'.' * 60}"
        self.url = self.url_of(via or server)
        self.reconnect()
        self.db.rows(tables)

    def url_of(self, server):
        return f"postgres://app:{PASSWORD}@/{self.database}?host={getattr(server, 'host', '127.0.0.1')}&port={server.port}"

    def reconnect(self):
        self.db = Session(self.url_of(self.server))
        self.admin = Session(dsn_of(self.server, database=self.database))

    def __exit__(self, failure, *_):
        for process in self.processes:
            if failure and (process.poll() != 0 or process is self.processes[-1]):
                tap.note(process.output()[-1500:].replace("\n", "\n# "))
            self.kill(process)

    @staticmethod
    def kill(process):
        """Kills only this process. Its descendants must then end by themselves."""
        if process.poll() is None:
            tree = process.tree()
            process.kill()
            process.wait()
            until(lambda: dead(tree), "the end of all child processes")

    def start(self, *words, stdout=None, **environment):
        """With `stdout`, that stream goes to a file of its own."""
        redirection = ["sh", "-c", 'exec "$@" >"$0"', stdout] if stdout else []
        self.processes.append(Logged([*redirection, PROGRAM, *words], env={
            "QL3_DSN": self.url, "QL3_STATE_DIR": self.state, "QL3_POSTGRES_BIN": private_programs(self.server.programs), **environment}))
        return self.processes[-1]

    def ql3(self, *words, codes=(0,), **environment):
        process = self.start(*words, **environment)
        assert process.wait(tap.DEADLINE) in codes, f"{words} exited with {process.returncode}: {process.output()}"
        return process.output()

    def watch(self, *words, probe=PROBE, **environment):
        process = self.start("watch", "--yes", "--probe", probe, *words, **environment)
        # The benchmarks also start release 1.1.0, which prints its passes.
        until(lambda: re.search("first check |pass 1:", process.output()) or process.poll() is not None, "the first pass")
        assert process.poll() is None, process.output()
        return process

    def on_host(self, name):
        """The environment of a host with its own disk."""
        return {"QL3_STATE_DIR": SCRATCH / f"{self.database}-{name}", "TMPDIR": SCRATCH}

    def url_as(self, role, attributes="IN ROLE app"):
        """Creates the login."""
        self.admin.rows(f"DROP ROLE IF EXISTS {role}; CREATE ROLE {role} LOGIN {attributes}")
        return self.url.replace(f"app:{PASSWORD}@", f"{role}@")

    def data(self):
        (found,) = self.state.glob("*/data")
        return found

    def private(self, statement):
        directory = os.open(self.data(), os.O_PATH)
        try:
            return Session(f"host=/proc/self/fd/{directory} port=5432 user=postgres dbname=postgres").value(statement)
        finally:
            os.close(directory)

    def add(self, *ids, worker=DEAD):
        self.db.rows("INSERT INTO jobs SELECT unnest(%s), %s", list(ids), worker)

    def requeues(self, *ids):
        return [count for (count,) in self.db.rows("SELECT requeues FROM jobs WHERE id = ANY (%s) ORDER BY id", list(ids))]

    def recovers(self, name, *ids):
        until(lambda: all(self.requeues(*ids)), name)
        tap.same(self.requeues(*ids), [1] * len(ids), name)


def run_cases(*cases):
    """Runs the independent cases that CASES names, or all."""
    for case in cases:
        if case.__name__ in os.environ.get("CASES", case.__name__).split():
            try:
                case()
            except Exception:
                tap.ok(False, case.__name__, traceback.format_exc())
            sys.stdout.flush()
    tap.done()
