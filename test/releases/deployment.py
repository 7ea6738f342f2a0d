"""A database with every preset's queue and a custom one, served by the CLIs of two versions.

A worker is a psql session that takes one job of each queue. Nothing takes a job again, so a job
that is still running was never requeued.
"""

import contextlib
import itertools
import json
import os
import re
import signal
import socket
import sys
from dataclasses import dataclass
from pathlib import Path

import tap
from presets.queues import GRAPHILE, QUEUES
from queue_database import QueueDatabase
from release import output
from private_server import private_programs
from watched import NAMED_TABLES, PROBE, until
from wrapped import ENVIRONMENT, SCRATCH, Logged, Session, dsn_of, vanish

HOST = socket.gethostname()
CUSTOM_KIND = "job"
SCHEMAS = "graphile_worker, pgboss, public"
# Only a wrapper of the same role can expire a lease, so these roles decide which version does it.
LEASE_ROLES = ("worker_a", "worker_b")
numbers = itertools.count(1)


@dataclass(frozen=True)
class Version:
    name: str
    program: Path
    server_programs: Path  # for the private server of ql3 watch


@dataclass
class Worker:
    name: str
    process: Logged
    jobs: dict  # by kind

    def kill(self):
        os.kill(self.process.tree()[-1], signal.SIGKILL)
        self.process.wait(tap.DEADLINE)

    def vanish(self):
        """The wrapper dies too, and records no exit."""
        vanish(self.process.tree())
        self.process.wait(tap.DEADLINE)


def create_template(server):
    """The queues' own migrations, and the grants that a worker's role needs without ql3."""
    admin = Session(dsn_of(server))
    admin.rows("CREATE ROLE app LOGIN; CREATE ROLE worker LOGIN")
    for role in LEASE_ROLES:
        admin.rows(f"CREATE ROLE {role} LOGIN IN ROLE worker")
    admin.rows("CREATE DATABASE queues OWNER app")
    owner = Session(dsn_of(server, "app", "queues"))
    address = {"PGHOST": server.host, "PGPORT": server.port, "PGUSER": "app", "PGDATABASE": "queues"}
    for queue in QUEUES:
        migration = Path(tap.ROOT, "build/queues", queue.kind, "worker")
        if not queue.is_real:
            owner.rows(Path(tap.ROOT, f"test/data/presets/{queue.name}.sql").read_text())
        elif migration.exists():
            output(migration, "add", env=ENVIRONMENT | address)
        else:
            print(f'1..0 # SKIP {queue.name} is not installed: run "make tools"')
            sys.exit(0)
    owner.rows(f"""{NAMED_TABLES};
        GRANT USAGE ON SCHEMA {SCHEMAS} TO worker;
        GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA {SCHEMAS} TO worker;
        GRANT USAGE ON ALL SEQUENCES IN SCHEMA {SCHEMAS} TO worker;
        CREATE POLICY workers ON graphile_worker._private_jobs TO worker USING (true)""")
    owner.connection.close()


class Deployment(QueueDatabase):
    def __init__(self, server, name, tree):
        super().__init__(server, name, template="queues")
        self.tree, self.live = tree, []
        self.kinds = [queue.kind for queue in QUEUES] + [CUSTOM_KIND]
        self.state = SCRATCH / f"{name}_{next(numbers)}"
        self.db = self.connect(options=f"-c search_path={SCHEMAS.replace(' ', '')}")

    def __exit__(self, failure, *_):
        for process in self.processes:
            if failure and process.output() not in ("", "working\n"):
                tap.note(f"{process.args}\n{process.output()[-1000:]}".replace("\n", "\n# "))
        self.close()

    def dsn(self, user="app"):
        return dsn_of(self.server, user, self.database)

    def launch(self, command, **environment):
        return self.spawn(command, environment)

    def start(self, version, *words, dsn=None, state=None):
        return self.launch([version.program, *words], QL3_DSN=dsn or self.dsn(), QL3_STATE_DIR=state or self.state,
                           QL3_POSTGRES_BIN=private_programs(version.server_programs))

    def ql3(self, version, *words, codes=(0,), **options):
        """Unlike the other fixtures, this one has two CLIs, so each call names a version."""
        process = self.start(version, *words, **options)
        status = process.wait(tap.DEADLINE)
        self.processes.remove(process)
        assert status in codes, f"{version.name}: ql3 {words} exited with {status}: {process.output()}"
        return process.output()

    @contextlib.contextmanager
    def running(self, version, *words, **options):
        """A watcher or a supervisor."""
        process = self.start(version, *words, **options)
        # On a loaded server, the upgrade of each preset may be retried for a minute.
        tap.until(lambda: any(word in process.output() for word in ("pass 1:", "first check ")) or process.poll() is not None,
                  "the first pass", pause=0.2)
        assert process.poll() is None, f"{version.name}: ql3 {words} exited: {process.output()[-1000:]}"
        yield process
        process.terminate()
        assert process.wait(tap.DEADLINE) == 0, process.output()
        self.processes.remove(process)

    def watching(self, version, *words, **options):
        return self.running(version, "watch", "--probe", PROBE, *words, **options)

    def supervising(self, version):
        return self.running(version, "supervise", *(f"--probe={kind}={PROBE}" for kind in self.kinds))

    def grant_as_documented(self):
        self.db.rows("GRANT INSERT ON graphile_worker.ql3_workers TO worker")

    def work(self, version=None, *options, role="worker"):
        """Starts a worker under that version's wrapper, or one that reports its host and PID."""
        psql = ["psql", "-XAtq", "-v", "ON_ERROR_STOP=1", self.dsn(role)]
        locker = f"pool-{next(numbers)}"
        statements = [f"SET search_path = {SCHEMAS}"]
        jobs = {queue.kind: self.db.value(self.bound(queue.add, limit=20)) for queue in QUEUES}
        if version:
            process = self.launch([version.program, "run", *options, "--", *psql], QL3_DSN=self.dsn(role))
            # No probe reaches this host, so the wrapper's record is the only evidence.
            host, pid = "another-host", next(numbers)
        else:
            process = self.launch(["sh", "-c", 'PGAPPNAME="$0:$$" exec "$@"', HOST, *psql])
            host, pid = HOST, process.pid
            jobs[CUSTOM_KIND] = next(numbers)
            statements += [f"INSERT INTO {GRAPHILE.schema}.ql3_workers VALUES ('{locker}', '{host}', {pid})",
                           f"INSERT INTO public.jobs VALUES ({jobs[CUSTOM_KIND]}, '{host}:{pid}')"]
        statements += [self.bound(queue.fetch, id=jobs[queue.kind], name=f"{host}:{pid}", host=host, pid=pid, locker=locker)
                       for queue in QUEUES]
        process.stdin.write((";\n".join(statements) + ";\n\\echo working\n").encode())
        until(lambda: "working\n" in process.output() or process.poll() is not None, "a worker's jobs")
        assert process.poll() is None, process.output()
        worker = Worker(f"a worker under the {version.name} wrapper" if version else "an unwrapped worker", process, jobs)
        self.live.append(worker)
        return worker

    def bound(self, statement, **values):
        return self.db.connection.cursor().mogrify(statement, values).decode()

    def states(self, worker):
        states = {queue.kind: self.db.value(self.bound(queue.state, id=worker.jobs[queue.kind])) for queue in QUEUES}
        if CUSTOM_KIND in worker.jobs:
            state = self.db.value("SELECT state FROM public.jobs WHERE id = %s", worker.jobs[CUSTOM_KIND])
            states[CUSTOM_KIND] = state.replace("queued", "ready")
        return states

    def kinds_in(self, state, worker):
        return {kind for kind, found in self.states(worker).items() if found == state}

    def kill(self, worker, how=Worker.kill):
        how(worker)
        self.live.remove(worker)

    def check_alive(self, version, name, **options):
        """Jobs that were merely unknown would be left alone too."""
        wanted = {kind: sum(kind in worker.jobs for worker in self.live) for kind in self.kinds}

        def counts():
            text = self.ql3(version, "status", "--json", codes=(0, 1), **options)
            # After a restart on a shared control database, a 1.1.0 watcher can count too many.
            return {row["kind"]: min(row["alive"], wanted[row["kind"]]) for row in json.loads(text[text.index("{"):])["jobs"]}

        eventually(counts, wanted, f"{name}: reports the jobs of {len(self.live)} workers as alive")

    def check_recovered(self, name, worker, held=()):
        wanted = {kind: "running" if kind in held else "ready" for kind in worker.jobs}
        eventually(lambda: self.states(worker), wanted, f"{name}: recovers {worker.name}")

    def check_recovery(self, version, name, victims, **options):
        self.check_alive(version, name, **options)
        for worker in victims:
            self.kill(worker)
        for worker in victims:
            self.check_recovered(name, worker)
        self.check_left_alone(name)

    def check_left_alone(self, name):
        harmed = [(worker.name, self.states(worker), worker.process.output()) for worker in self.live
                  if self.kinds_in("running", worker) != set(worker.jobs) or worker.process.poll() is not None]
        tap.ok(self.live and not harmed, f"{name}: leaves live workers and their jobs alone", harmed)

    def documented_names(self):
        """The kind, view and transition of each preset, as the release named them."""
        for queue in QUEUES:
            header = dict(re.findall(r"^-- (\w+): (\S+)$", (self.tree / f"queues/{queue.name}.sql").read_text(), re.M))
            yield queue.kind, f"{header['Schema']}.{header['View']}", f"{header['Schema']}.{header['Transition']}"


def eventually(read, wanted, name):
    """Ends the case after a failure, because every later step would wait in vain too."""
    with contextlib.suppress(TimeoutError):
        until(lambda: read() == wanted, name)
    assert tap.same(read(), wanted, name), "the remaining steps did not run"
