"""A real application for each library that has a declaration in queues/.

Its program is build/queues/LIBRARY/worker. "install JOB..." creates the tables and enqueues the jobs, "add JOB..." only enqueues,
and "work" starts the library's worker. A job appends $WORKER to the file JOB, and ends when JOB.finish exists.
"""

import signal
import sys
from pathlib import Path

from tap import ROOT, note
from wrapped import PROGRAM, SCRATCH, Logged, Session, dsn_of, send, until

# The SQL counts the jobs that have not succeeded.
UNFINISHED = {
    "django_tasks_db": "SELECT count(*) FROM django_tasks_database_dbtaskresult WHERE status <> 'SUCCESSFUL'",
    "delayed_job": "SELECT count(*) FROM delayed_jobs",
    "laravel": "SELECT count(*) FROM jobs",
    "pgqueuer": "SELECT count(*) FROM pgqueuer",
    "db_scheduler": "SELECT count(*) FROM scheduled_tasks",
}
# These run several jobs at once, and their drivers ignore PGAPPNAME.
CONCURRENT = ("pgqueuer", "db_scheduler")


class Application:
    def __init__(self, server, proxy, library, database, extension=True):
        self.library, self.preset, self.processes = library, library.replace("_", "-"), []
        self.program = Path(ROOT, "build/queues", library, "worker")
        if not self.program.exists():
            sys.exit(f'{library} is not installed: run "make tools"')
        self.folder = SCRATCH / database
        self.folder.mkdir()
        Session(dsn_of(server)).rows(f"CREATE DATABASE {database} OWNER app")
        self.db = Session(dsn_of(server, database=database))
        if extension:
            self.db.rows("CREATE EXTENSION ql3; SELECT ql3.ql3_grant('app', 'runtime'), ql3.ql3_grant('app', 'operator')")
        self.superuser = dsn_of(server, database=database)
        url = f"postgresql://127.0.0.1:{proxy.port}/{database}?user=app"
        self.environment = {
            "PGHOST": server.host, "PGPORT": str(server.port), "PGUSER": "app", "PGDATABASE": database, "TRIES": "3",
            "QL3_DSN": dsn_of(server, "app", database), "DATABASE_URL": f"jdbc:{url}" if library == "db_scheduler" else url,
            "QL3_STATE_DIR": self.folder / "state", "QL3_POSTGRES_BIN": server.programs}

    def __enter__(self):
        return self

    def __exit__(self, failure, *_):
        for process in self.processes:
            if failure and process.poll() != 0:
                note(f"{process.args}: {process.output()[-1200:]}".replace("\n", "\n# "))
            if process.args[1] == "watch":
                process.terminate()  # it stops its private server
                process.wait(90)
            process.end()

    def start(self, *command, **environment):
        self.processes.append(Logged(command, env=self.environment | environment, cwd=self.folder))
        return self.processes[-1]

    def execute(self, *command, codes=(0,)):
        process = self.start(*command)
        assert process.wait(120) in codes, process.output()
        return process.output()

    def attach(self, *options):
        self.execute(PROGRAM, "attach", "--dsn", self.superuser, "--preset", self.preset, "--yes", *options)

    def source_column(self, column):
        source = self.db.value("SELECT table_schema || '.' || table_name FROM information_schema.columns"
                               " WHERE table_schema = %s AND column_name = 'job_kind'", f"ql3_queue_{self.library}")
        return [value for value, in self.db.rows(f"SELECT {column} FROM {source}")]

    def status(self):
        return self.execute(PROGRAM, "status")

    def work(self, name, options=("--no-freeze",), **environment):
        tag_url = ("--tag-url", "DATABASE_URL") if self.library in CONCURRENT else ()
        return self.start(PROGRAM, "run", *options, *tag_url, "--", self.program, "work", WORKER=name, **environment)

    def starts(self, job):
        """The workers that have started the job, in order."""
        path = self.folder / job
        return path.read_text().split("\n")[:-1] if path.exists() else []

    def await_start(self, job, times=1):
        until(lambda: len(self.starts(job)) >= times, f"start {times} of the job {job} of {self.library}")

    def hold_two_jobs(self, victim_options=("--no-freeze",), survivor_options=("--no-freeze",)):
        """The job "lost" must be enqueued. Returns the worker that runs it, while another runs the job "kept"."""
        victim = self.work("victim", victim_options)
        self.await_start("lost")
        # Stopped, so that it cannot take the second job too.
        paused = [worker_pid(victim)] if self.library in CONCURRENT else []
        send(paused, signal.SIGSTOP)
        self.execute(self.program, "add", "kept")
        self.work("survivor", survivor_options)
        self.await_start("kept")
        if self.library not in CONCURRENT:
            self.work("spare")
        return victim

    def finish(self, *jobs):
        for job in jobs:
            (self.folder / f"{job}.finish").touch()
        until(lambda: self.db.value(UNFINISHED[self.library]) == 0, f"the end of all jobs of {self.library}")


def worker_pid(wrapper):
    """The wrapper has two processes. The third is the worker."""
    return wrapper.tree()[2]


def kill(wrapper):
    send([worker_pid(wrapper)], signal.SIGKILL)
    wrapper.wait(90)
