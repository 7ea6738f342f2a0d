"""What the fixtures for queues share: a database, a folder, and sessions and processes that end with them."""

import contextlib
import itertools
import json
import subprocess

from tap import DEADLINE
from wrapped import PROGRAM, SCRATCH, Logged, Session, dsn_of


def execute_on(server, statement):
    with contextlib.closing(Session(dsn_of(server)).connection) as connection:
        connection.cursor().execute(statement)


class QueueFixture:
    """`environment` is that of every process. A job appends its worker's name to the file of its own name in `folder`."""

    def __init__(self, name):
        self.processes, self.sessions, self.environment = [], [], {}
        self.folder = SCRATCH / f"jobs_{name}"
        self.folder.mkdir(exist_ok=True)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()

    def close(self):
        for process in self.processes:
            if "watch" in process.args and process.poll() is None:
                process.terminate()  # it stops its private server
                with contextlib.suppress(subprocess.TimeoutExpired):
                    process.wait(DEADLINE)
            process.end()
        for session in self.sessions:
            session.connection.close()

    def spawn(self, command, environment, kind=Logged):
        self.processes.append(kind(command, env=environment, cwd=self.folder))
        return self.processes[-1]

    def execute(self, *command, codes=(0,), **environment):
        """Returns stdout and stderr together. With codes=None, any exit status is accepted."""
        process = self.spawn(command, self.environment | environment)
        assert process.wait(DEADLINE) in (codes or range(256)), f"{command} exited with {process.returncode}: {process.output()}"
        return process.output()

    def ql3(self, *words, **options):
        return self.execute(PROGRAM, *words, **options)

    def json(self, *words, **options):
        return json.loads(self.ql3("--log-level", "error", *words, "--json", **options))

    def signatures(self, job):
        path = self.folder / job
        return path.read_text().split("\n")[:-1] if path.exists() else []

    def runs(self, job):
        """The workers of a job in order. If runs overlapped, a name appears more than once."""
        return [name for name, _ in itertools.groupby(self.signatures(job))]


class QueueDatabase(QueueFixture):
    """Creates its database on a throwaway server."""

    def __init__(self, server, database, owner="app", template="template1"):
        super().__init__(database)
        self.server, self.database, self.owner = server, database, owner
        self.address = {"PGHOST": server.host, "PGPORT": server.port, "PGUSER": owner, "PGDATABASE": database}
        execute_on(server, f"CREATE DATABASE {database} OWNER {owner} TEMPLATE {template}")

    def connect(self, user=None, **options):
        self.sessions.append(Session(dsn_of(self.server, user or self.owner, self.database), **options))
        return self.sessions[-1]
