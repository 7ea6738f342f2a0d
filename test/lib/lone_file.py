"""A queue that the wrappers recover, operated with a copy of the CLI that has no server programs and no directory to write to."""

import atexit
import functools
import itertools
import json
import os
import re
import shutil
import tempfile
from pathlib import Path

from tap import until
from tcp_proxy import TcpProxy
from watched import Watched
from wrapped import PROGRAM, Logged, Session

TASKS = ("--table", "tasks", "--running", "status = 'running'", "--requeue", "status = 'queued'")
FAIL = ("--fail", "status = 'failed'")
OWN = "ql3_queue_tasks.ql3_tasks"
tags = itertools.count(1)


@functools.cache
def lone_command():
    home = Path(tempfile.mkdtemp(prefix="ql3-lone-", dir="/tmp"))
    atexit.register(shutil.rmtree, home)
    atexit.register(home.chmod, 0o700)
    (home / "bin").mkdir()
    shutil.copy(PROGRAM, home / "bin/ql3")
    # The static file has the presets built in.
    shutil.copytree(Path(PROGRAM).resolve().parents[1] / "share/ql3/queues", home / "share/ql3/queues")
    home.chmod(0o555)
    user = ["setpriv", "--reuid=65534", "--regid=65534", "--clear-groups"] if os.geteuid() == 0 else []
    # The lock limit of test/tools/limits.sh stays, so that a busy machine fails no setup.
    unset = [f"-u{name}" for name in os.environ if name.startswith(("PG", "XDG_", "QL3_")) and name != "QL3_LOCK_LIMIT"]
    return [*user, "env", *unset, f"HOME={home}", f"TMPDIR={home}", f"QL3_POSTGRES_BIN={home}/none", str(home / "bin/ql3")]


class TaggedWorker:
    """The session of a worker, whose wrapper never recovers a job."""

    def __init__(self, site, *jobs, host="web-3"):
        self.site, self.tag = site, f"ql3:{next(tags):016x}"
        site.db.rows(f"SELECT {OWN}_incarnation_register(%s, '1 hour', %s, 1, '1 second', false)", self.tag, host)
        self.db = Session(site.url_of(site.server), application_name=self.tag)
        site.sessions.append(self.db)
        site.db.rows("INSERT INTO tasks SELECT unnest(%s), 'queued' ON CONFLICT DO NOTHING", list(jobs))
        self.db.rows("UPDATE tasks SET status = 'running' WHERE id = ANY (%s)", list(jobs))

    def die(self):
        self.db.connection.close()
        self.site.db.rows(f"SELECT {OWN}_incarnation_exit(%s, 9)", self.tag)
        until(lambda: not self.site.db.rows(f"SELECT {OWN}_incarnation_release()"), "the release")


class LoneFile(Watched):
    """The jobs `stuck` were running before the setup."""

    def __init__(self, server, *stuck):
        super().__init__(server, "CREATE TABLE tasks (id text PRIMARY KEY, status text)", via=TcpProxy(server))
        self.db.rows("INSERT INTO tasks SELECT unnest(%s::text[]), 'running'", list(stuck))

    def __exit__(self, *failure):
        super().__exit__(*failure)
        self.close()

    def start(self, *words, **environment):
        self.processes.append(Logged([*lone_command(), *words], env={"DATABASE_URL": self.url, **environment}, cwd="/"))
        return self.processes[-1]

    def json(self, *words, codes=(0,)):
        """A warning would make the output invalid."""
        return json.loads(self.ql3(*words, "--json", codes=codes))

    def web(self, **environment):
        """The login link."""
        process = self.start("web", "--listen", "127.0.0.1:0", "--allow-actions", **environment)
        return until(lambda: re.search(r"http://\S+token=\w{64}", process.output()), "the login link")[0]

    def work(self, job, first=""):
        """A real wrapper, whose worker runs the statements `first`, takes the job and hangs."""
        self.db.rows("INSERT INTO tasks VALUES (%s, 'queued')", job)
        script = '(echo "$0"; sleep 3600) | psql -X "$DATABASE_URL"'
        wrapper = self.start("run", "--presume-dead", "10min", "--trust-pooler", "--", "sh", "-c", script,
                             f"{first}UPDATE tasks SET status = 'running' WHERE id = '{job}';")
        until(lambda: self.status(job) == "running" and self.db.value(f"SELECT stoppable FROM {OWN}_incarnations WHERE pid = %s", wrapper.pid),
              "the worker")
        return wrapper

    def session_of(self, job):
        """A second connection of the worker that has the job."""
        tag = self.db.value(f"SELECT left(incarnation, 20) FROM {OWN}_source WHERE id = %s", job)
        self.sessions.append(Session(self.url_of(self.server), application_name=tag))
        return self.sessions[-1]

    def finish_jobs(self, *tables):
        """Lets a worker finish a job of each table, after which ql3 trusts a clean exit."""
        self.db.rows(";".join(f"INSERT INTO {table} VALUES ('quick', 'queued')" for table in tables))
        self.ql3("run", "--presume-dead", "10min", "--trust-pooler", "--", "psql", "-X", self.url,
                 *(f"-cUPDATE {table} SET status = '{status}' WHERE id = 'quick'" for table in tables for status in ("running", "done")))

    def delay(self, job):
        """Adds a job that is in a long crash delay."""
        worker = TaggedWorker(self, job)
        self.db.rows(f"UPDATE {OWN}_attempts SET deaths = 9 WHERE id = %s", job)
        worker.die()

    def status(self, job):
        return self.db.value("SELECT status FROM tasks WHERE id = %s", job)

    def await_status(self, job, status):
        return until(lambda: self.status(job) == status, f"job {job} to be {status}", pause=0.2)
