"""A database with a job table for "ql3 attach --table". Workers are sessions with a tag. CASES="name ..." selects test cases."""

import itertools
import os
import sys
import traceback

import psycopg2
import tap
from presets.site import OBJECTS, ask
from program import Stage

JOBS = """CREATE TABLE jobs (id serial PRIMARY KEY, status text NOT NULL DEFAULT 'queued', priority int DEFAULT 0, payload json)"""
OPTIONS = ("--running", "status = 'running'", "--requeue", "status = 'queued'")
numbers = itertools.count(1)


class Worker:
    """A connection that ql3 run has tagged, and the calls that its wrapper would make."""

    def __init__(self, site, via=None, user="app"):
        self.site, self.tag = site, f"ql3:{next(numbers):016x}"
        self.wrapper = site.db if user == "app" else site.connect(user)
        self.call("register(%s, '1 hour', 'host', 1, '1 second', %s)", self.tag, via is not None)
        self.db = site.connect(user, self.tag, via)

    def call(self, function, *values):
        return ask(self.wrapper, f"SELECT {self.site.prefix}_incarnation_{function}", *values)

    def ask(self, statement, *values):
        return ask(self.db, statement, *values)

    def set(self, job, assignments="status = 'running'"):
        assert self.ask(f"UPDATE jobs SET {assignments} WHERE id = %s", job) == 1
        return job

    def take(self):
        return self.set(self.site.add())

    def die(self, status=9):
        self.db.close()
        self.call("exit(%s, %s)", self.tag, status)
        tap.until(lambda: not self.call("release()"), "the release")


class TableSite:
    def __init__(self, stage):
        self.stage, self.connections, self.kind = stage, [], "jobs"
        self.database = f"site_{next(numbers)}"
        stage.ask(f"CREATE DATABASE {self.database} OWNER app TEMPLATE tables")
        self.db, self.admin = self.connect(), self.connect("postgres")

    @property
    def prefix(self):
        return f"ql3_queue_{self.kind}.ql3_{self.kind}"

    def connect(self, user="app", name="", via=None):
        server = via or self.stage
        connection = psycopg2.connect(host=server.host, port=server.port, user=user, dbname=self.database, application_name=name)
        connection.autocommit = True
        self.connections.append(connection)
        return connection

    def ask(self, statement, *values):
        return ask(self.db, statement, *values)

    def value(self, statement, *values):
        return self.ask(statement, *values)[0][0]

    def objects(self):
        return set(self.ask(OBJECTS))

    def start(self, *words, user="app"):
        return self.stage.start(*words, "--dsn", self.stage.dsn(user, database=self.database))

    def ql3(self, *words, user="app", check=True):
        run = self.start(*words, user=user)
        if run.wait() and check:
            raise AssertionError(f"ql3 {words} exited with {run.code}: {run.err}")
        return run

    def attach(self, *words, **options):
        return self.ql3("attach", "--table", "jobs", *OPTIONS, "--yes", *words, **options)

    def add(self):
        return self.value("INSERT INTO jobs DEFAULT VALUES RETURNING id")

    def status(self, job):
        return self.value("SELECT status FROM jobs WHERE id = %s", job)

    def listed(self, job, columns):
        rows = self.ask(f"SELECT {columns} FROM {self.prefix}_source WHERE id = %s", job)
        return rows[0] if rows else None

    def transition(self, job, run, lost_at, connection=None):
        call = f"SELECT {self.prefix}_requeue(%s, %s, %s, 'not_running', '{{}}')"
        return ask(connection or self.db, call, str(job), str(run), lost_at)[0][0]

    def recover(self):
        """Applies the transition as a supervisor would, and returns the IDs."""
        dead = self.ask(f"SELECT id, run_id, lost_at FROM {self.prefix}_source WHERE incarnation_state IN ('exited', 'expired') ORDER BY id")
        return [row[0] for row in dead if self.transition(*row)]

    def skip_delay(self):
        self.ask(f"UPDATE {self.prefix}_attempts SET taken_at = taken_at - interval '1 hour'")

    def unreadable(self):
        rows = ask(self.admin, "SELECT detail FROM ql3.ql3_observe(1, %s) WHERE state = 'blind'", [self.kind])
        return rows[0][0] if rows else ""


def run_cases(*cases):
    """Runs each case in a fresh database that has the table JOBS."""
    stage = Stage(os.path.basename(sys.argv[0]), "fsync=off", "timezone=UTC")
    stage.ask("ALTER ROLE app LOGIN")
    stage.ask("CREATE DATABASE tables OWNER app")
    template = stage.connect("tables")
    ask(template, f"""CREATE EXTENSION ql3; ALTER SCHEMA public OWNER TO app;
                      SELECT ql3.ql3_grant('supervisor', 'runtime'), ql3.ql3_grant('app', 'operator'); SET ROLE app; {JOBS}""")
    template.close()
    for case in cases:
        if case.__name__ not in os.environ.get("CASES", case.__name__).split():
            continue
        tap.note(case.__name__)
        site = TableSite(stage)
        try:
            case(site)
        except Exception:
            tap.ok(False, case.__name__, traceback.format_exc(limit=-3))
        for connection in site.connections:
            connection.close()
        stage.ask(f"DROP DATABASE {site.database} WITH (FORCE)")
    tap.done()
