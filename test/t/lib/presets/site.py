"""A database with one queue's tables, owned by the role app. CASES="name ..." selects test cases."""

import itertools
import os
import socket
import subprocess
import sys
import traceback

import psycopg2
import tap
from program import ROOT, Stage

from presets.batches import BATCHES
from presets.queues import GRAPHILE, QUEUES

HOST = socket.gethostname()
ALIVE, DEAD = os.getpid(), 4194303
TAG = "ql3:0123456789abcdef"
PROBE = "process:" + ("" if os.readlink("/proc/self/ns/pid") == "pid:[4026531836]" else "container")
DATA = f"{ROOT}/test/t/data/presets"
OBJECTS = """
SELECT oid::regclass::text FROM pg_class WHERE oid >= 16384 AND relnamespace <> 'pg_toast'::regnamespace
UNION ALL SELECT oid::regprocedure::text FROM pg_proc WHERE oid >= 16384
UNION ALL SELECT nspname FROM pg_namespace WHERE nspname LIKE 'ql3_%'
UNION ALL SELECT tgrelid::regclass || ' ' || tgname FROM pg_trigger"""
numbers = itertools.count()


def quoted(name):
    return '"' + name.replace('"', '""') + '"'


def read(path):
    with open(path, encoding="utf-8") as file:
        return file.read()


def ask(connection, statement, *values, **named):
    with connection.cursor() as cursor:
        cursor.execute(statement, values or named or None)
        return cursor.fetchall() if cursor.description is not None else cursor.rowcount


class Site:
    def __init__(self, stage, queue, release):
        self.stage, self.queue, self.release = stage, queue, release
        self.schema, self.connections = queue.schema, []
        self.home, self.owner, self.batch = queue.home, "app", BATCHES[queue.kind]
        self.database = template = f"template_{release}"
        if not stage.ask("SELECT 1 FROM pg_database WHERE datname = %s", template):
            stage.ask(f"CREATE DATABASE {template} OWNER app")
            ask(self.connect("postgres"), """
                RESET search_path; CREATE EXTENSION ql3; ALTER SCHEMA public OWNER TO app;
                SELECT ql3.ql3_grant('supervisor', 'runtime'), ql3.ql3_grant('app', 'operator')""")
            self.migrate()
            self.disconnect()
        self.database = f"site_{next(numbers)}"
        stage.ask(f"CREATE DATABASE {self.database} OWNER app TEMPLATE {template}")
        self.db, self.admin = self.connect(), self.connect("postgres")

    @property
    def source(self):
        return f"{self.home}.ql3_{self.queue.kind}_source"

    def environment(self):
        return {**self.stage.environment, "PGHOST": self.stage.host, "PGPORT": self.stage.port,
                "PGUSER": "app", "PGDATABASE": self.database}

    def worker_command(self, *words):
        return [f"{ROOT}/build/queues/{self.release}/worker", *words]

    def real(self, *words):
        subprocess.run(self.worker_command(*words), env=self.environment(), check=True, timeout=120)

    def migrate(self):
        if self.queue.is_real:
            self.real("add")
        else:
            self.psql(read(f"{DATA}/{self.queue.name}.sql"))

    def psql(self, script):
        subprocess.run(["psql", "-Xq", "-v", "ON_ERROR_STOP=1"], input=script, text=True, check=True,
                       env=self.environment(), stdout=subprocess.DEVNULL)

    def connect(self, user="app", name="", via=None):
        server = via or self.stage
        connection = psycopg2.connect(host=server.host, port=server.port, user=user, dbname=self.database,
                                      application_name=name)
        connection.autocommit = True
        ask(connection, f"SET search_path = {quoted(self.schema)}, {self.queue.home}")
        self.connections.append(connection)
        return connection

    def disconnect(self):
        while self.connections:
            self.connections.pop().close()

    def use(self, schema):
        self.schema = schema
        self.db = self.connect()

    def move_to(self, schema):
        self.ask(f"ALTER SCHEMA {quoted(self.schema)} RENAME TO {quoted(schema)}; CREATE SCHEMA IF NOT EXISTS public")
        self.use(schema)

    def ask(self, statement, *values, **named):
        return ask(self.db, statement, *values, **named)

    def value(self, statement, *values, **named):
        return self.ask(statement, *values, **named)[0][0]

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
        return self.ql3("attach", "--preset", self.queue.name, "--yes", *words, **options)

    def dry_run(self, *words):
        return self.ql3("attach", "--preset", self.queue.name, "--dry-run", *words).out

    def detach(self, *words, **options):
        return self.ql3("detach", self.queue.name, *words, **options)

    def supervise(self, kind=None):
        return self.ql3("supervise", "--once", "--probe", f"{kind or self.queue.kind}={PROBE}",
                        user="supervisor", check=False)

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

    def unreadable(self):
        """Why the extension cannot read the kind, or None."""
        rows = ask(self.admin, "SELECT detail FROM ql3.ql3_observe(1, %s) WHERE state = 'blind'", [self.queue.kind])
        return rows[0][0] if rows else None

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


def run_cases(*cases):
    """Runs each case for every preset, or for those on the command line, in a fresh database."""
    stage = Stage(os.path.basename(sys.argv[0]), "fsync=off", "timezone=UTC")
    stage.ask("ALTER ROLE app LOGIN")
    for case in cases:
        if case.__name__ not in os.environ.get("CASES", case.__name__).split():
            continue
        tap.note(case.__name__)
        for queue, release in getattr(case, "releases", [(queue, queue.kind) for queue in QUEUES]):
            if sys.argv[1:] and release not in sys.argv[1:]:
                continue
            if queue.is_real and not os.path.exists(f"{ROOT}/build/queues/{release}/worker"):
                tap.ok(True, f"{release} # SKIP not installed; run make tools")
                continue
            site = Site(stage, queue, release)
            try:
                case(site)
            except Exception:
                tap.ok(False, f"{release}: {case.__name__}", traceback.format_exc(limit=-3))
            site.disconnect()
            stage.ask(f"DROP DATABASE {site.database} WITH (FORCE)")
    tap.done()
