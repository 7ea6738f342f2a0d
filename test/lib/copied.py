"""Databases that are migrated and copied, and whose workers have a role of their own."""
import itertools
import os

import tap
from queue_database import QueueDatabase, execute_on
from wrapped import PROGRAM, dsn_of

JOBS = "CREATE TABLE jobs (id int PRIMARY KEY, status text, tries int DEFAULT 0, note text DEFAULT '')"
TABLE = ("--table", "jobs", "--running", "status = 'running'", "--requeue", "status = 'queued'")
STRUCTURE = "--schema-only --no-privileges --no-owner"
numbers = itertools.count(1)


def start_server(name, *settings):
    server = tap.Throwaway(name, "fsync=off", *settings)
    execute_on(server, "CREATE ROLE app LOGIN; CREATE ROLE runtime LOGIN; CREATE ROLE visitor LOGIN")
    return server


class Copied(QueueDatabase):
    def __init__(self, server, tables="", name=None):
        super().__init__(server, name or f"copied_{next(numbers)}")
        self.dsn, self.db = dsn_of(server, "app", self.database), self.connect()
        self.environment = {"QL3_DSN": self.dsn, "PATH": f"{os.path.dirname(PROGRAM)}:{server.programs}:{os.environ['PATH']}"}
        if tables:
            self.db.rows(tables)
            self.admit_workers()

    def admit_workers(self):
        self.db.rows("GRANT USAGE ON SCHEMA public TO runtime; GRANT SELECT, UPDATE ON jobs TO runtime")

    def shell(self, script, **options):
        return self.execute("sh", "-ec", script, **options)

    def copy(self, options, prepare=""):
        """As psql does by default, the restore continues after an error."""
        copy = Copied(self.server)
        if prepare:
            copy.db.rows(prepare)
        self.shell(f'pg_dump {options} "$QL3_DSN" | psql -Xq "$COPY"', COPY=copy.dsn)
        copy.admit_workers()
        return copy

    def findings(self, level):
        return {each["check"]: each for each in self.json("doctor", codes=(0, 1))["findings"] if each["level"] == level}

    def worker(self, *statements, options=("--no-freeze", "--lease", "3s")):
        """It ends with its standard input."""
        dsn = dsn_of(self.server, "runtime", self.database)
        worker = self.spawn([PROGRAM, "run", *options, "--", "psql", "-Xq", dsn], self.environment | {"QL3_DSN": dsn})
        tell(worker, *statements)
        return worker

    def recovers(self, column="status", waiting="queued", running="running"):
        """Kills the worker of a new job, and waits for the job's return."""
        job, witness = next(numbers), self.worker()
        self.db.rows(f"INSERT INTO jobs (id, {column}) VALUES (%s, %s)", job, waiting)
        victim = self.worker()
        victim.expect("is protected")
        tell(victim, f"UPDATE jobs SET {column} = '{running}' WHERE id = {job} RETURNING 'taken';", r"\! kill -9 $PPID")
        victim.wait(tap.DEADLINE)
        assert "taken" in victim.output(), victim.output()
        tap.until(lambda: self.db.value(f"SELECT {column}::text = %s FROM jobs WHERE id = %s", waiting, job), "the job's return")
        return finish(witness) == 0


def tell(worker, *lines):
    worker.stdin.write("".join(f"{line}\n" for line in lines).encode())


def finish(worker):
    worker.stdin.close()
    return worker.wait(tap.DEADLINE)
