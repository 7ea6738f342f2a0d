"""One cell of the matrix: a database with a job table, a supervisor, and hosts whose network can fail."""

import contextlib
import functools
import itertools
import signal
import socket
import threading
import time
from pathlib import Path

import psycopg2
import truth
from queue_database import QueueFixture
from server import Server
from tap import DEADLINE
from tcp_proxy import TcpProxy
from wrapped import PROGRAM, Logged, Session, dsn_of, send, start_pooler, stopped, vanish
from wrapped import until as wait_until

T = 30
# With the flag, each row also tests the rule that is harder to get right.
PRESUME = ("--presume-dead", f"{T}s", "--presume-closed")
TABLE = ("--running", "status = 'running'", "--requeue", "status = 'queued'")
INCARNATIONS = "ql3_queue_jobs.ql3_jobs_incarnations"
RENEWED = "renewed_at > started_at + interval '2 s'"
WORKER = Path(__file__).with_name("worker.py")
numbers = itertools.count()
servers_lock = threading.RLock()
until = functools.partial(wait_until, pause=0.25, limit=T + 90)


def new_server(primary=None, max_connections=400, **settings):
    with servers_lock:
        server = Server(f"silent_{next(numbers)}", primary, fsync="off", max_connections=max_connections, **settings)
    if not primary:
        rules = Path(server.data, "pg_hba.conf")
        rules.write_text("local all +has_password md5\nhost all all 127.0.0.1/32 trust\n" + rules.read_text())
        server.query("CREATE ROLE has_password")
        server.query("SELECT pg_reload_conf()")
        server.query("CREATE DATABASE model")
        with contextlib.closing(Session(dsn_of(server, database="model")).connection) as model:
            model.cursor().execute("CREATE EXTENSION ql3")
    return server


@functools.cache
def _shared_server():
    return new_server()


def shared_server():
    with servers_lock:
        return _shared_server()


class Route:
    """A link to the directory of the server's socket. The connections through it are direct."""

    def __init__(self, rig):
        self.rig, self.port = rig, rig.server.port
        self.host = rig.folder / f"route{next(numbers)}"
        self.void = None
        self.restore()

    def point(self, directory):
        link = self.host.with_suffix(".new")
        link.symlink_to(directory)
        link.rename(self.host)

    def restore(self):
        self.point(self.rig.server.host)
        if self.void:
            self.void.close()

    def refuse(self):
        self.point("nowhere")

    def swallow(self):
        """New connections get no response."""
        directory = self.rig.folder / f"void{next(numbers)}"
        directory.mkdir()
        self.void = socket.create_server(f"{directory}/.s.PGSQL.{self.port}", family=socket.AF_UNIX, backlog=100)
        self.point(directory)


class Host(Logged):
    """A wrapper and its worker."""

    def __init__(self, rig, name, habit, route, wrapper_route, program, options):
        self.rig, self.name, self.route, self.wrapper_route, self.cut = rig, name, route, wrapper_route, []
        super().__init__(
            [program, "run", *options, "--dsn", f"{rig.dsn(wrapper_route)} application_name='wrapper {name}'",
             "--", "/usr/bin/python3", "-B", WORKER],
            env={"WORKER": name, "HABIT": habit, "WORKER_DSN": rig.dsn(route)}, cwd=rig.folder)

    def column(self, name):
        return self.rig.value(f"SELECT {name} FROM {INCARNATIONS} WHERE pid = %s", self.pid)

    def sessions(self, of_wrapper=True, of_worker=True):
        return self.rig.value(
            "SELECT array_agg(pid) FROM pg_stat_activity WHERE datname = current_database()"
            " AND (%s AND split_part(application_name, ' - ', 1) = %s OR %s AND starts_with(application_name, %s))",
            of_wrapper, f"wrapper {self.name}", of_worker, self.column("left(id, 20)")) or []

    def lose_sessions(self, **whose):
        self.rig.value("SELECT count(pg_terminate_backend(pid)) FROM unnest(%s::integer[]) AS pid", self.sessions(**whose))

    def partition(self):
        """Its sessions stay open on the server, and nothing reaches them."""
        self.route.swallow()
        self.cut = self.sessions()
        # A backend that is stopped within a statement would count as active.
        while True:
            send(self.cut, signal.SIGSTOP)
            if not self.rig.value("SELECT count(*) FROM pg_stat_activity WHERE pid = ANY (%s) AND state = 'active'", self.cut):
                return
            send(self.cut, signal.SIGCONT)
            time.sleep(0.05)

    def heal(self):
        send(self.cut, signal.SIGCONT)
        self.route.restore()

    def pause(self):
        send(self.tree(), signal.SIGSTOP)

    def resume(self):
        send(self.tree(), signal.SIGCONT)

    def vanish(self):
        vanish(self.tree())


class Rig(QueueFixture):
    """With `several`, other workers run before the event. Otherwise the only other one is a successor."""

    def __init__(self, several):
        self.several = several
        self.name = f"cell_{next(numbers)}"
        super().__init__(self.name)
        self.cleanup, self.checks, self.notes, self.routes = contextlib.ExitStack(), [], [], []
        self.login, self.password, self.session, self.began = self.name, "first", None, None
        self.peer_program = PROGRAM
        self.hosts, self.promise, self.excused = [], None, set()

    def open(self, server=None, attacher=PROGRAM):
        self.server = server or shared_server()
        if server:
            self.cleanup.callback(server.stop)
        self.server.query(f"CREATE ROLE {self.name} LOGIN PASSWORD '{self.password}'")
        with servers_lock:
            self.server.query(f"CREATE DATABASE {self.name} OWNER {self.name} TEMPLATE model")
        self.value(f"SELECT ql3.ql3_grant('{self.name}', 'operator'); ALTER SCHEMA public OWNER TO {self.name}")
        self.cleanup.callback(lambda: self.session and self.session.connection.close())
        self.cleanup.callback(self.close)
        self.own_route = self.route()
        self.environment = {"QL3_DSN": self.admin_dsn()}
        self.add_queue("jobs", attacher)
        self.supervisor = self.launch("supervise", "--recheck", "2s", "--metrics", "127.0.0.1:0")
        return self

    def add_queue(self, table, program=PROGRAM):
        self.value(f"CREATE TABLE {table} (id integer PRIMARY KEY, status text NOT NULL); ALTER TABLE {table} OWNER TO {self.name}")
        self.execute(program, "attach", "--table", table, *TABLE, "--yes", QL3_DSN=self.dsn(self.own_route))

    def start(self, process):
        self.processes.append(process)
        return process

    def launch(self, *words, program=PROGRAM):
        return self.spawn([program, *words], self.environment)

    def admin_dsn(self):
        return dsn_of(self.own_route, database=self.name)

    def dsn(self, route):
        return f"{dsn_of(route, self.login, self.name)} password={self.password} {getattr(route, 'settings', '')}"

    def value(self, statement, *values):
        """As a superuser, who is exempt from the cell's disturbances."""
        def attempt():
            try:
                self.session = self.session or Session(dsn_of(self.server, database=self.name))
                return [self.session.value(statement, *values)]
            except psycopg2.Error as error:
                if error.pgcode and not error.pgcode.startswith("57"):
                    raise
                self.session = None
                return None
        return until(attempt, "the server")[0]

    # Routes

    def route(self):
        self.routes.append(Route(self))
        return self.routes[-1]

    def proxy(self):
        proxy = TcpProxy(self.server)
        self.cleanup.callback(proxy.close)
        return proxy

    def pooler(self, **options):
        pooler = start_pooler(self.server, True, user=self.login, **options)
        self.cleanup.callback(pooler.end)

        def add_host():
            """A restart loses the setting."""
            until(lambda: Session(dsn_of(pooler, database="pgbouncer")), "the pooler",
                  passing=psycopg2.OperationalError).rows("SET application_name_add_host = 1")
        pooler.add_host = add_host
        return pooler

    def fail_over(self, standby):
        standby.promote()
        self.server, self.session = standby, None
        for route in self.routes:
            route.restore()

    # Workers

    def host(self, name, habit="polls", route=None, wrapper_route=None, program=PROGRAM, options=PRESUME):
        route = route or self.route()
        host = self.start(Host(self, name, habit, route, wrapper_route or route, program, options))
        self.cleanup.callback(lambda: send(host.cut, signal.SIGCONT))
        self.hosts.append(host)
        return host

    def settle(self, host, sign="backend IS NOT NULL"):
        until(lambda: host.column(sign), f"{sign} for {host.name}")
        return host

    def cast(self, habit="polls", route=None, peer_route=None, sign=None, **options):
        """Starts the victim with job 1, and with `several` two other workers. Returns the victim."""
        self.peer_route = peer_route
        if habit != "idle":
            self.value("INSERT INTO jobs VALUES (1, 'queued')")
        self.victim = self.host("victim", habit, route, **options)
        until(lambda: habit == "idle" or self.runs(), "the job to start")
        peers = [self.host("peer", route=peer_route, program=self.peer_program),
                 self.host("bystander", "idle", program=self.peer_program)] if self.several else []
        self.settle(self.victim, sign or (RENEWED if route else "backend IS NOT NULL"))
        self.peers = [self.settle(peer, RENEWED) for peer in peers]
        self.promise = truth.promised_seconds(self.world().findings(), self.victim.column("host"), self.victim.pid)
        return self.victim

    def event(self):
        """Call this when the event has begun. A single worker's successor starts now."""
        self.began = time.monotonic()
        if not self.peers:
            self.peers = [self.host("peer", route=self.peer_route, program=self.peer_program)]

    def runs(self, job=1):
        return super().runs(f"job.{job}")

    # Results

    def jobs(self):
        rows = self.value("SELECT json_agg(j) FROM (SELECT id, status, deaths FROM jobs"
                          " LEFT JOIN ql3_queue_jobs.ql3_jobs_deaths ON job_id = id::text) AS j") or []
        appended = truth.writers([self.folder / f"job.{row['id']}" for row in rows if self.runs(row["id"])])
        paused = [host.name for host in self.hosts if stopped([host.pid])]
        return {str(row["id"]): truth.Job(
            "waiting" if row["status"] == "queued" else row["status"], self.runs(row["id"]),
            # A worker that ql3 has presumed dead runs on until its wrapper learns of that, as the user has asked.
            [name for name in dict.fromkeys(self.runs(row["id"])[bool(row["deaths"]):])
             if name in paused + appended[self.folder / f"job.{row['id']}"]], row["deaths"] or 0) for row in rows}

    def world(self):
        is_cut_off = any(host.poll() is None and not host.column("renewed_at > now() - interval '5 s' AND presumed_at IS NULL") for host in self.hosts)
        return truth.World("jobs", self.launch, self.jobs, [self.supervisor], self.excused, is_cut_off)

    def compare_with_truth(self):
        self.checks += truth.compare(self.world())

    def check(self, good, name):
        logs = (f"{process.args[1]}: {process.output()}" for process in (self.victim, *self.peers, self.supervisor))
        self.checks.append((bool(good), name, "" if good else f"runs: {self.runs()[:6]}\n" + "".join(logs)))

    def await_return(self, host):
        now = self.value("SELECT clock_timestamp()::text")
        until(lambda: host.poll() is not None or host.column(f"renewed_at > '{now}'"), "the wrapper's return")

    def expect_unharmed(self):
        self.await_return(self.victim)
        self.check(self.runs() in ([], ["victim"]) and self.victim.poll() is None and not self.victim.column("forfeited"),
                   "the worker and its job are left alone")

    def expect_rerun(self, rule):
        until(lambda: "peer" in self.runs(), "the job's next run")
        took = time.monotonic() - self.began
        self.notes.append(f"the job ran again after {took:.1f} s")
        # On an overloaded machine, another wrapper can lose its connection, which rightly rules out "closed".
        if self.value(f"SELECT count(returned_at) FROM {INCARNATIONS} AS i WHERE to_jsonb(i) -> 'lost_session' IS DISTINCT FROM 'false'") and rule == "closed":
            rule = self.victim.column("presumed_by")
        if self.promise:
            seconds = self.promise[rule != "closed"]
            self.check(took < seconds + truth.PROMISE_MARGIN, f"truth: the job is back in the {seconds} s that doctor promised")
        self.supervisor.expect("requeued")
        self.check(f'presumed dead by the rule "{rule}"' in self.supervisor.output() and took > (T - 4 if rule == "silent" else 5),
                   f'the job runs again, by the rule "{rule}"')

    def expect_killed(self):
        self.check(self.victim.wait(DEADLINE) == 137 and "it was presumed dead" in self.victim.output(), "the wrapper kills its worker")
