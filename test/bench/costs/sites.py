"""The databases in which the commands are measured."""

import contextlib
import subprocess
import uuid
from collections.abc import Iterator
from typing import Any

from costs.meter import PROGRAM, Meter

KEYS = {"integer": ("bigint", "{}"), "text": ("text", "'job-' || {}"), "uuid": ("uuid", "md5({}::text)::uuid")}
OPTIONS = ("--yes", "--running", "status = 'running'", "--requeue", "status = 'queued'")
HOME = "ql3_queue_jobs.ql3_jobs"
RUNNING_JOBS = 20

WRAPPERS_HISTORY = """
INSERT INTO ql3_watch_public.ql3_watch_history (entry, kind, id, verdict, evidence, requeued_at)
SELECT n, 'jobs', 'old-' || n, 'not_running', '{"fate": "requeued", "ended": "exited"}', now() - (%(rows)s - n) * interval '1 s'
  FROM generate_series(1, %(rows)s) AS n"""
HISTORY = """
INSERT INTO ql3.judgements (kind, id, version, owner, run_id, lost_at, disposition, verdict, result, failure_count, judged_at)
SELECT 'jobs', 'old-' || n, 1, 'A', '0', now(), 'resolved', 'not_running', 'concluded', 0, now() FROM generate_series(1, %(rows)s) AS n"""
STATES = """
INSERT INTO ql3.run_recovery_controls (kind, id, state, run_id, lost_at, observed_at, version, next_claim_at, failure_count)
SELECT 'jobs', md5(n::text), 'resolved', '0', now(), now(), 1, now(), 0 FROM generate_series(1, %(rows)s) AS n"""
PAYMENT = """
SELECT ql3.ql3_dispatch_claim(%(request)s, 'card', 'charge', '{}', 'web', %(token)s, '1 s');
SELECT ql3.ql3_dispatch_permit(%(request)s, 'card', 'web', %(token)s, gen_random_uuid());
SELECT ql3.ql3_dispatch_settle(%(request)s, 'card', 'web', %(token)s, %(outcome)s)"""
COPIED_COLUMNS = """
SELECT string_agg(attname, ', ') FROM pg_attribute
 WHERE attrelid = 'ql3.dispatches'::regclass AND attnum > 0 AND NOT attisdropped AND attgenerated = ''
   AND attname NOT IN ('attempt', 'request_uid', 'concluded_at')"""


class Site:
    """A database with the table `jobs`, which the wrappers recover unless `setup` is "attach". The table `payments` is for the floors."""

    def __init__(self, meter: Meter, name: str, setup: str, key: str) -> None:
        self.meter, self.name, self.key, self.url = meter, name, key, meter.url(name)
        meter.observer.execute(f"CREATE DATABASE {name}")
        self.sql("CREATE TABLE payments (request text PRIMARY KEY, state text)")
        if setup == "attach":
            self.sql("CREATE EXTENSION ql3")
        self.add_queue("jobs", setup)

    @contextlib.contextmanager
    def session(self) -> Iterator[Any]:
        cursor = self.meter.connect(self.name)
        with contextlib.closing(cursor.connection):
            yield cursor

    def sql(self, statement: str, **values: object) -> Any:
        """The first value, if there is one."""
        with self.session() as session:
            session.execute(statement, values or None)
            row = session.fetchone() if session.description else None
        return row[0] if row else None

    def ql3(self, command: str, *words: str, given: str = "", codes: tuple[int, ...] = (0,)) -> str:
        return self.meter.run(PROGRAM, command, "--dsn", self.url, *words, given=given, codes=codes)

    def psql(self, *statements: str) -> str:
        return self.meter.run("psql", "-XAt", "-vON_ERROR_STOP=1", self.url, *(f"-c{each}" for each in statements))

    @contextlib.contextmanager
    def service(self, command: str, *words: str) -> Iterator["subprocess.Popen[str]"]:
        with subprocess.Popen([PROGRAM, command, "--dsn", self.url, *words], env=self.meter.environment, text=True,
                              stdout=subprocess.PIPE if command == "web" else subprocess.DEVNULL, stderr=subprocess.DEVNULL) as process:
            try:
                yield process
            finally:
                process.terminate()

    def add_queue(self, table: str, setup: str) -> None:
        self.sql(f"CREATE TABLE {table} (id {KEYS[self.key][0]} PRIMARY KEY, status text NOT NULL, payload jsonb)")
        self.sql(f"CREATE INDEX ON {table} (id) WHERE status = 'running'")
        self.ql3(setup, "--table", table, *OPTIONS)

    def id_of(self, number: str) -> str:
        return KEYS[self.key][1].format(f"({number})")

    def hire(self, workers: int, jobs: int) -> None:
        """The jobs are numbered from 0 on. One session plays all workers, with the names that a pooler would pass on."""
        self.sql(f"INSERT INTO jobs SELECT {self.id_of('n')}, 'queued' FROM generate_series(-1, {jobs - 1}) AS n")
        with self.session() as session:
            for worker in range(workers):
                tag = f"ql3:{worker:016x}"
                session.execute(f"SELECT {HOME}_incarnation_register('{tag}', '1 hour', 'host', 1, '1 s', true); SET application_name = '{tag} - pooled'")
                session.execute("UPDATE jobs SET status = 'running' WHERE id = ANY (ARRAY("
                                f"SELECT {self.id_of('n')} FROM generate_series({worker}, {jobs - 1}, {workers}) AS n))")
            # Until a worker has finished a job, each read of the source also samples its records.
            for status in ("running", "done"):
                session.execute(f"UPDATE jobs SET status = '{status}' WHERE id = {self.id_of('-1')}")

    def kill_workers(self) -> None:
        self.sql(f"SELECT {HOME}_incarnation_exit(left(id, 20), 9), {HOME}_incarnation_released(left(id, 20)) FROM {HOME}_incarnations")

    def pay(self, request: str, outcome: str) -> str:
        """Returns the attempt."""
        token = str(uuid.uuid4())
        for statement in PAYMENT.split(";"):
            self.sql(statement, request=request, outcome=outcome, token=token)
        return str(self.sql("SELECT attempt FROM ql3.ql3_find_dispatches(%(request)s)", request=request))

    def add_payments(self, count: int, age: str) -> None:
        self.pay("model", "succeeded")
        columns = self.sql(COPIED_COLUMNS)
        aged = columns
        for time in ("claimed_at", "permitted_at", "observe_at"):
            aged = aged.replace(time, f"{time} - interval '{age}'")
        self.sql(f"INSERT INTO ql3.dispatches (attempt, request_uid, concluded_at, {columns})"
                 f" SELECT gen_random_uuid(), 'old-' || n, concluded_at - interval '{age}', {aged}"
                 f" FROM ql3.dispatches, generate_series(1, {count}) AS n WHERE request_uid = 'model'")

    def add_past(self, rows: int) -> None:
        """That many finished jobs and history rows, and with the extension as many recovery states and dispatches."""
        self.sql(f"INSERT INTO jobs SELECT {self.id_of('n + 1000000')}, 'done' FROM generate_series(1, {rows}) AS n")
        if not self.sql("SELECT to_regnamespace('ql3')"):
            self.sql(WRAPPERS_HISTORY, rows=rows)
            return
        self.sql(HISTORY, rows=rows)
        self.sql(STATES, rows=rows)
        self.add_payments(rows, "0 s")

    def analyzed(self) -> "Site":
        self.sql("VACUUM ANALYZE")
        return self
