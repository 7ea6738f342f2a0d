"""Procrastinate with wrapped workers, supervised with or without the extension.

The jobs and their files are those of wrapped_queue.py.
"""

import itertools
import json
import os
import re
import traceback
from pathlib import Path

import tap
from incident import Visitor
from wrapped import PROGRAM, SCRATCH, Logged, Session, dsn_of, until
from wrapped_queue import INSTALLED, worker_command

numbers = itertools.count()


def start_server(name):
    server = tap.Throwaway(name, "fsync=off")
    Session(dsn_of(server)).rows("CREATE ROLE app LOGIN")
    # The server's user can reach this copy of the programs, wherever the source tree is.
    server.programs = Path(Path(server.data, "postmaster.opts").read_text().partition(' "')[0]).parent
    return server


class StopSite:
    def __init__(self, server, kind, extension):
        self.kind, self.extension, self.processes = kind, extension, []
        self.name = f"{kind} {'with' if extension else 'without'} the extension"
        database = f"stops_{next(numbers)}"
        self.folder = SCRATCH / database
        self.folder.mkdir()
        Session(dsn_of(server)).rows(f"CREATE DATABASE {database} OWNER app")
        self.admin, self.db = (Session(dsn_of(server, user, database)) for user in ("postgres", "app"))
        self.admin.rows("ALTER SCHEMA public OWNER TO app")
        if extension:
            self.admin.rows("CREATE EXTENSION ql3;"
                            "SELECT ql3.ql3_grant('app', profile) FROM unnest('{runtime,observer,operator}'::text[]) AS profile")
        self.environment = {"PGHOST": server.host, "PGPORT": server.port, "PGUSER": "app", "PGDATABASE": database,
                            "DATABASE_URL": f"postgres:///{database}", "GRACEFUL": "1",
                            "QL3_STATE_DIR": self.folder / "state", "QL3_POSTGRES_BIN": server.programs, "TMPDIR": SCRATCH}

    def __enter__(self):
        return self

    def __exit__(self, failure, *_):
        if failure:
            tap.ok(False, self.name, traceback.format_exc() + "\n".join(each.output()[-700:] for each in self.processes))
        for process in self.processes:
            process.end()
        self.db.connection.close()
        self.admin.connection.close()
        return isinstance(_[0], Exception)

    def start(self, *command, **environment):
        self.processes.append(Logged(command, env=self.environment | environment, cwd=self.folder))
        return self.processes[-1]

    def ql3(self, *words, code=0, **environment):
        process = self.start(PROGRAM, *words, **environment)
        assert process.wait(150) == code, f"{words} exited with {process.returncode}: {process.output()}"
        return process.output()

    def add(self, *jobs):
        """Returns their IDs."""
        adding = self.start(INSTALLED / self.kind / "worker", "add", *jobs)
        assert adding.wait(120) == 0, adding.output()
        return [str(self.db.value("SELECT id FROM procrastinate_jobs WHERE args ->> 'job' = %s", job)) for job in jobs]

    def watch(self, *options):
        watcher = self.start(PROGRAM, "watch", "--yes", "--recheck", "1s", *options)
        watcher.expect("supervising as")
        return watcher

    def work(self, name, slots):
        return self.start(PROGRAM, "run", "--no-freeze", "--lease", "18s", "--", *worker_command(self.kind), str(slots), WORKER=name)

    def own(self, name):
        """The qualified name of one of ql3's relations."""
        return self.db.value("SELECT oid::regclass::text FROM pg_class WHERE relname = %s", f"ql3_{self.kind}_{name}")

    def runs(self, job):
        """The workers of a job in order. If runs overlapped, a name appears more than once."""
        path = self.folder / job
        return [name for name, _ in itertools.groupby(path.read_text().split("\n")[:-1] if path.exists() else [])]

    def await_run(self, worker, *jobs):
        until(lambda: all(worker in self.runs(job) for job in jobs), f"{jobs} to run in {worker}")

    def await_stoppable(self, count=1):
        query = f"SELECT count(*) FROM {self.own('incarnations')} WHERE stoppable AND ended_at IS NULL"
        until(lambda: self.db.value(query) >= count, "the wrapper's first check for requests")

    def finish(self, job):
        (self.folder / f"{job}.finish").touch()

    def await_end(self, job_id):
        until(lambda: not self.db.rows(f"SELECT 1 FROM {self.own('source')} WHERE id = %s", job_id), "the job's end")

    def stop(self, job_id, grace, **environment):
        return self.start(PROGRAM, "--log-level", "info", "requeue", self.kind, job_id, "--stop-worker", "--grace", grace,
                          "--reason", "it hangs", "--yes", **environment)

    def stop_events(self):
        lines = self.ql3("--log-level", "error", "audit", "--json").splitlines()
        events = [json.loads(line) for line in lines]
        return [(each["actor"], each["id"], each["reason"]) for each in events if each.get("action") == "stop_worker"]

    def visit(self):
        process = self.start(PROGRAM, "web", "--listen", "127.0.0.1:0", "--allow-actions")
        self.login = until(lambda: re.search(r"http://\S+token=\w{64}", process.output()), "the login link")[0]
        return Visitor(self.login)

    def same(self, got, wanted, name):
        tap.same(got, wanted, f"{self.name}: {name}")

    def has(self, text, part, name):
        tap.has(text, part, f"{self.name}: {name}")


def selected(variable, names):
    """The names that this environment variable lists, or all."""
    return [name for name in names if name in os.environ.get(variable, name).split()]
