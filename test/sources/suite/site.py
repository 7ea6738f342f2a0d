"""What a scenario works with: a database that has one source, its workers and a supervisor."""

import functools
import itertools
import json
import re
import signal
import subprocess
import threading

import tap
from private_server import private_programs
from queue_database import QueueDatabase, execute_on
from tcp_proxy import TcpProxy
from wrapped import PROGRAM, SCRATCH, Logged, dsn_of, send, until, vanish

from suite.outcome import Outcome

numbers = itertools.count()


class MissingPrivilege(Exception):
    """The machine does not permit what the scenario needs."""


@functools.cache
def may_name_hosts():
    return subprocess.run(["unshare", "--uts", "hostname", "web"], check=False, capture_output=True).returncode == 0


class Server(tap.Throwaway):
    def __init__(self):
        super().__init__("sources", "fsync=off", "max_connections=200")
        self.proxy = TcpProxy(self)  # JDBC cannot use a socket
        self.renaming_proxy = TcpProxy(self)  # removes the tag, for the sources without a trigger
        self.renaming_proxy.rewrite = (b"application_name\0ql3:", b"application_name\0pool")
        self.templates, self.lock = set(), threading.Lock()
        self.execute("CREATE ROLE app LOGIN")

    def execute(self, statement):
        execute_on(self, statement)

    def template(self, source):
        name = f"template_{source.name}"
        with self.lock:
            if name not in self.templates:
                self.execute(f"DROP DATABASE IF EXISTS {name}")
                with Site(self, source, "watch", name, "template1") as site:
                    site.admin.rows("ALTER SCHEMA public OWNER TO app")
                    source.install(site)
                self.templates.add(name)
        return name


class Worker(Logged):
    """A worker, with its wrapper if it has one."""
    name, outcome = None, None

    def kill(self):
        """Kills the worker alone, so that the wrapper records its exit."""
        send(self.tree()[2:3], signal.SIGKILL)  # the wrapper has two processes
        self.wait(tap.DEADLINE)

    def vanish(self):
        """Kills the worker together with its wrapper, as the end of a container or a host does."""
        if self.outcome:
            self.outcome.note_promise(self)
        vanish(self.tree())
        self.wait(tap.DEADLINE)


class Wrappers:
    """Stands for the supervisor where the wrappers recover the queue. Its log is theirs."""

    def __init__(self, site):
        self.site = site

    def output(self):
        return "".join(each.output() for each in self.site.processes if "run" in each.args)

    def expect(self, text):
        return Logged.expect(self, text)

    def poll(self):
        return None


class Site(QueueDatabase):
    """Jobs are given by name. `db` is a session of the application, and `admin` one of a superuser."""

    def __init__(self, server, source, mode, database=None, template=None):
        super().__init__(server, database or f"site_{next(numbers)}", template=template or server.template(source))
        self.source, self.mode, self.kind = source, mode, source.kind
        self.checks, self.ids = [], {}
        self.printed = None  # the options of ql3 run in the command that ql3 setup has printed
        self.outcome = Outcome(self)
        self.admin, self.db = self.connect("postgres"), self.connect()
        if mode == "supervise":
            self.admin.rows("CREATE EXTENSION ql3;"
                            "SELECT ql3.ql3_grant('app', profile) FROM unnest('{runtime,observer,operator}'::text[]) AS profile")
        port = (server.proxy if source.has_trigger else server.renaming_proxy).port
        url = f"postgresql://app@127.0.0.1:{port}/{self.database}"
        if source.kind == "db_scheduler":
            url = f"jdbc:postgresql://127.0.0.1:{port}/{self.database}?user=app"
        self.environment = self.address | {
            "DATABASE_URL": url, "QL3_DSN": dsn_of(server, "app", self.database), "QL3_STATE_DIR": self.folder / "state",
            "QL3_POSTGRES_BIN": private_programs(server.programs), "TMPDIR": SCRATCH, "GRACEFUL": "1", "TRIES": "20",
            "NAMED": "" if source.has_trigger else "1"}

    # The database

    def sql(self, statement, **values):
        with self.db.connection.cursor() as cursor:
            cursor.execute(statement, values or None)
            return cursor.fetchall() if cursor.description is not None else []

    def own(self, name):
        """The qualified name of one of ql3's objects, such as "source" or "incarnations"."""
        return f"ql3_queue_{self.kind}.ql3_{self.kind}_{name}"

    # Commands

    def start(self, *command, kind=Logged, **environment):
        return self.spawn(command, self.environment | environment, kind)

    def attach(self, *options):
        """Attaches the source, or changes its options. Under "watch", the watcher must have installed it."""
        return self.ql3("attach", *(("--kind", self.kind) if self.is_attached() and self.source.is_table
                                    else self.source.attach_options), "--yes", *options)

    def is_attached(self):
        return self.db.value("SELECT to_regclass(%s) IS NOT NULL", self.own("source"))

    def set_up(self, *options):
        """Leaves the queue to the wrappers, and starts none."""
        said = self.ql3("setup", "--yes", *(() if self.is_attached() else self.source.watch_options), *options)
        [self.printed] = [found.split() for found in re.findall(r"ql3 run (--.*) --", said)]
        self.supervisor = Wrappers(self)
        self.outcome.supervisors.append(self.supervisor)
        return self.supervisor

    def stand_by(self, *options, program=PROGRAM, **environment):
        """A wrapper whose worker takes no job."""
        wrapper = self.start(program, "run", *(options or ("--no-freeze", "--lease", "6s")), "--", "sleep", "600", kind=Worker, **environment)
        self.await_renewal(wrapper)
        return wrapper

    def supervise(self, *options, attach=(), **environment):
        """Attaches the source with the options `attach`, and starts the mode's supervisor with `options`."""
        if self.mode == "no_watcher":
            if attach:
                self.attach(*attach, "--install-only")
            self.set_up()
            self.stand_by()
            return self.supervisor
        if "--recheck" not in options:
            options += ("--recheck", "1s")
        if "--metrics" not in options:
            options += ("--metrics", "127.0.0.1:0")
        if self.mode == "supervise":
            self.attach(*attach)
            command = ("supervise",)
        else:
            if attach:
                self.attach(*attach, "--install-only")
            command = ("watch", "--yes", *(() if self.is_attached() else self.source.watch_options))
        self.supervisor = self.start(PROGRAM, *command, *options, **environment)
        self.supervisor.expect("supervising as")
        self.outcome.supervisors.append(self.supervisor)
        return self.supervisor

    # Workers

    def work(self, name, *options, slots=1, host=None, program=PROGRAM, tags_url=True, **environment):
        """Starts a worker under "ql3 run OPTIONS" or unwrapped with program=None. Names must be unique.

        The default is the command that ql3 setup has printed, or else --no-freeze.
        """
        command = self.source.worker(slots)
        if program and self.printed and tags_url and not options:
            if "SPRING_DATASOURCE_URL" in self.printed:
                environment["SPRING_DATASOURCE_URL"] = self.environment["DATABASE_URL"]
                command = ["sh", "-c", 'DATABASE_URL=$SPRING_DATASOURCE_URL exec "$@"', "sh", *command]
            command = [program, "run", *self.printed, "--", *command]
        elif program:
            tagging = ("--tag-url", "DATABASE_URL") if self.source.needs_tag_url and tags_url else ()
            command = [program, "run", *(options or ("--no-freeze",)), *tagging, "--", *command]
        if host:
            if not may_name_hosts():
                raise MissingPrivilege("unshare is not permitted")
            command = ["unshare", "--uts", "sh", "-c", 'hostname "$0" && exec "$@"', host, *command]
        worker = self.outcome.workers[name] = self.start(*command, kind=Worker, WORKER=name, **environment)
        worker.name, worker.outcome = name, self.outcome
        self.outcome.has_odd_worker |= not program or not tags_url or bool({"DATABASE_URL", "QL3_DSN", "NAMED"} & set(environment))
        return worker

    def hold(self, name, *jobs, options=(), **keywords):
        """Enqueues the jobs, and returns a new worker that runs all of them. No other worker may have a free slot."""
        self.add(*(job for job in jobs if job not in self.ids))
        worker = self.work(name, *options, slots=len(jobs), **keywords)
        self.await_start(name, *jobs)
        return worker

    def incarnation(self, worker, column):
        return self.db.value(f"SELECT {column} FROM {self.own('incarnations')} WHERE pid = %s ORDER BY started_at DESC", worker.pid)

    def await_renewal(self, worker):
        """Waits until the wrapper has renewed its lease, and has asked for stop requests."""
        until(lambda: self.incarnation(worker, "stoppable"), "the wrapper's first renewal")

    # Jobs

    def add(self, *jobs):
        """Returns their IDs. Without a free slot in a worker, no job can be gone before it is looked up."""
        if jobs:
            self.source.add(self, jobs)
        for job in jobs:
            self.ids[job] = str(self.sql(self.source.find, name=job)[0][0])
        return [self.ids[job] for job in jobs]

    def last_attempt(self, job):
        self.sql(self.source.last_attempt, id=self.ids[job])

    def state(self, job):
        """waiting, running, failed or done."""
        rows = self.sql(self.source.state, id=self.ids[job])
        return rows[0][0] if rows else "done"

    def listed(self, job, columns):
        """These columns of the job's row in the source view, or None."""
        rows = self.db.rows(f"SELECT {columns} FROM {self.own('source')} WHERE id::text = %s", self.ids[job])
        return rows[0] if rows else None

    def starts(self, job):
        """The workers that have started the job, in order."""
        return self.signatures(job) if self.source.signs_once else self.runs(job)

    def await_start(self, worker, *jobs):
        until(lambda: all(worker in self.starts(job) for job in jobs), f"{jobs} to start in {worker}")

    def await_state(self, job, *states):
        until(lambda: self.state(job) in states, f"{job} to be {' or '.join(states)}")

    def finish(self, *jobs):
        """Lets the jobs end, and waits until the queue has recorded that."""
        for job in jobs:
            (self.folder / f"{job}.finish").touch()
        for job in jobs:
            self.await_state(job, "done")

    def stop_worker(self, job, grace, **environment):
        return self.start(PROGRAM, "--log-level", "info", "requeue", self.kind, self.ids[job], "--stop-worker", "--grace", grace,
                          "--reason", "it hangs", "--yes", **environment)

    def await_cause(self, job, text):
        """Waits for the cause of a requeue in the log. A wrapper may exit before it logs its own recovery, so it has only the history."""
        if self.mode == "no_watcher":
            return until(lambda: text in self.ql3("explain", self.kind, self.ids[job], codes=None), f"{text!r} in the history")
        return self.supervisor.expect(text)

    def audit(self, action):
        events = map(json.loads, self.ql3("--log-level", "error", "audit", "--json").splitlines())
        return [event for event in events if event.get("action") == action]

    # Checks, which the runner prints when the cell has ended

    def ok(self, good, name, detail=""):
        self.checks.append((bool(good), name, detail))

    def same(self, got, wanted, name):
        self.ok(got == wanted, name, f"got    {got!r}\nwanted {wanted!r}")

    def has(self, text, part, name):
        self.ok(part in text, name, f"{part!r} is not in:\n{text}")
