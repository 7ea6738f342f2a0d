"""A database with a job table for "ql3 attach --table". Workers are sessions with a tag. CASES="name ..." selects test cases."""

import itertools

import tap
from staged_queue import StagedQueue, ask, selected, start_stage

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


class TableSite(StagedQueue):
    def __init__(self, stage):
        super().__init__(stage, "jobs", "tables")

    def migrate(self):
        ask(self.connect(), JOBS)

    @property
    def prefix(self):
        return f"ql3_queue_{self.kind}.ql3_{self.kind}"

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

    def spare_no_record(self):
        self.ask(f"CREATE OR REPLACE FUNCTION {self.prefix}_spared_records() RETURNS integer LANGUAGE sql AS 'SELECT 0'")

    def skip_delay(self):
        self.ask(f"UPDATE {self.prefix}_attempts SET taken_at = taken_at - interval '1 hour'")

    def unreadable(self):
        return super().unreadable() or ""


def run_cases(*cases):
    """Runs each case in a fresh database that has the table JOBS."""
    stage = start_stage()
    for case in selected(cases):
        tap.note(case.__name__)
        TableSite(stage).play(case, case.__name__)
    tap.done()
