"""A database with one queue's tables, owned by the role app. CASES="name ..." selects test cases."""

import itertools
import os
import socket
import subprocess
import sys

import tap
from program import ROOT
from sightings import DEAD_PID, sighting_of_the_dead
from staged_queue import StagedQueue, ask, selected, start_stage

from presets.batches import BATCHES
from presets.queues import GRAPHILE, QUEUES

HOST = socket.gethostname()
ALIVE, DEAD = os.getpid(), DEAD_PID
TAG = "ql3:0123456789abcdef"
PROBE = "process:" + ("" if os.readlink("/proc/self/ns/pid") == "pid:[4026531836]" else "container")
DATA = f"{ROOT}/test/data/presets"
numbers = itertools.count()


def quoted(name):
    return '"' + name.replace('"', '""') + '"'


def read(path):
    with open(path, encoding="utf-8") as file:
        return file.read()


class Site(StagedQueue):
    def __init__(self, stage, queue, release):
        self.queue, self.release, self.schema = queue, release, queue.schema
        self.home, self.owner, self.batch = queue.home, "app", BATCHES[queue.kind]
        super().__init__(stage, queue.kind, f"template_{release}")

    @property
    def source(self):
        return f"{self.home}.ql3_{self.queue.kind}_source"

    def environment(self):
        return {**self.stage.environment, "PGHOST": self.stage.host, "PGPORT": self.stage.port,
                "PGUSER": "app", "PGDATABASE": self.database}

    def worker_command(self, *words):
        return [f"{ROOT}/build/queues/{self.release}/worker", *words]

    def real(self, *words):
        subprocess.run(self.worker_command(*words), env=self.environment(), check=True, timeout=tap.DEADLINE)

    def migrate(self):
        if self.queue.is_real:
            self.real("add")
        else:
            self.psql(read(f"{DATA}/{self.queue.name}.sql"))

    def psql(self, script):
        subprocess.run(["psql", "-Xq", "-v", "ON_ERROR_STOP=1"], input=script, text=True, check=True,
                       env=self.environment(), stdout=subprocess.DEVNULL)

    def connect(self, user="app", name="", via=None):
        connection = super().connect(user, name, via)
        ask(connection, f"SET search_path = {quoted(self.schema)}, {self.queue.home}")
        return connection

    def use(self, schema):
        self.schema = schema
        self.db = self.connect()

    def move_to(self, schema):
        self.ask(f"ALTER SCHEMA {quoted(self.schema)} RENAME TO {quoted(schema)}; CREATE SCHEMA IF NOT EXISTS public")
        self.use(schema)

    def attach(self, *words, **options):
        return self.ql3("attach", "--preset", self.queue.name, "--yes", *words, **options)

    def dry_run(self, *words):
        return self.ql3("attach", "--preset", self.queue.name, "--dry-run", *words).out

    def detach(self, *words, **options):
        return self.ql3("detach", self.queue.name, "--yes", *words, **options)

    def supervise(self, kind=None):
        ask(self.admin, sighting_of_the_dead())
        return self.ql3("supervise", "--once", "--probe", f"{kind or self.queue.kind}={PROBE}", "--lease", "1min", "--probe-timeout", "20s",
                        user="supervisor", check=False)

    def recover(self, *jobs):
        """On a slow machine, one pass may leave a job to the next."""
        tap.until(lambda: self.supervise() and all(self.state(job) != "running" for job in jobs), f"the recovery of {jobs}")

    def add(self, limit=20):
        return self.value(self.queue.add, limit=limit)

    def fetch(self, job=None, pid=DEAD, host=HOST, connection=None):
        """A worker takes `job`, or a new one."""
        job = job or self.add()
        name, locker = f"{host}:{pid}", f"pool-{next(numbers)}"
        if self.queue is GRAPHILE and self.value("SELECT to_regclass('ql3_workers')"):
            self.ask("INSERT INTO ql3_workers VALUES (%s, %s, %s) ON CONFLICT DO NOTHING", locker, host, pid)
        ask(connection or self.connect(name=name), self.queue.fetch, id=job, name=name, host=host, pid=pid, locker=locker)
        return job

    def fetch_many(self, count, connection, add=True):
        """A live worker takes jobs in one statement."""
        if add:
            self.ask(self.batch.add, count=count)
        taken = ask(connection, self.batch.fetch, count=count, name=f"{HOST}:{ALIVE}", host=HOST, pid=ALIVE)
        return [job for (job,) in taken]

    def listed(self, job, columns):
        (row,) = self.ask(f"SELECT {columns} FROM {self.queue.view} WHERE id = %s", job)
        return row

    def state(self, job):
        return self.value(self.queue.state, id=job)

    def transition(self, job, run, lost_at):
        return self.value(f"SELECT {self.queue.transition}(%s, %s, %s, 'not_running', '{{}}')", str(job), str(run), lost_at)

    def die(self, job):
        """Applies the transition to a running job, and returns the job's new state."""
        assert self.transition(job, *self.listed(job, "run_id, lost_at"))
        return self.state(job)

    def same(self, got, wanted, name):
        tap.same(got, wanted, f"{self.release}: {name}")

    def has(self, text, part, name):
        tap.has(text, part, f"{self.release}: {name}")


def only(*queues, older=()):
    """Limits a case to these queues. With `older`, it also runs on those releases of the first."""
    def mark(case):
        case.releases = [(queue, queue.kind) for queue in queues] + [(queues[0], release) for release in older]
        return case
    return mark


def run_cases(*cases, sampled=False):
    """Runs each case for every preset, or for those on the command line, in a fresh database.

    `sampled` is for tests of what all presets share. CI then runs each case with one preset, and the presets take turns.
    """
    stage = start_stage()
    for case in selected(cases):
        tap.note(case.__name__)
        queues = [QUEUES[cases.index(case) % len(QUEUES)]] if sampled and not (tap.EXTENDED or sys.argv[1:]) else QUEUES
        for queue, release in getattr(case, "releases", [(queue, queue.kind) for queue in queues]):
            if sys.argv[1:] and release not in sys.argv[1:]:
                continue
            if queue.is_real and not os.path.exists(f"{ROOT}/build/queues/{release}/worker"):
                tap.ok(True, f"{release} # SKIP not installed; run make tools")
                continue
            Site(stage, queue, release).play(case, f"{release}: {case.__name__}")
    tap.done()
