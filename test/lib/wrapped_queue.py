"""A real queue whose workers run under `ql3 run`, with a supervisor that has no options.

Runs are counted outside the database. While a job runs, it appends its worker's name to the file
JOB ten times a second. It blocks its event loop while JOB.block exists. When JOB.finish appears,
it appends the name to JOB.done and ends.
"""

import functools
import os
import shutil
import subprocess
import sys
from pathlib import Path

import golang
from queue_database import QueueDatabase
from tap import ROOT
from wrapped import PROGRAM, SCRATCH

QUEUES = ("graphile_worker", "pg_boss", "procrastinate", "river")
INSTALLED = Path(os.environ.get("QL3_QUEUES", f"{ROOT}/build/queues"))  # test/t/queues/queue_newest names another folder
SOURCES = Path(ROOT, "test/data/run")


@functools.cache
def worker_command(queue):
    if not (INSTALLED / queue / "worker").exists():
        print(f"1..0 # SKIP {queue} is not installed: run \"make tools\"")
        sys.exit(0)
    folder = SCRATCH / queue
    shutil.copytree(SOURCES, folder)
    if queue == "procrastinate":
        return ["env", f"PYTHONPATH={INSTALLED / queue}", "python3", folder / "procrastinate_worker.py"]
    if queue == "river":
        module = INSTALLED / queue if (INSTALLED / queue / "go.mod").exists() else Path(ROOT, "test/queues/river")
        built = SCRATCH / "river-worker"
        inputs = " ".join([subprocess.getoutput("go version"), *(path.read_text() for path in (SOURCES / "river.go", module / "go.mod"))])
        subprocess.run([f"{ROOT}/test/tools/cached", built, inputs.strip(),
                        "go", "build", "-o", built / "worker", SOURCES / "river.go"],
                       cwd=module, env=golang.ENVIRONMENT, check=True)
        return [built / "worker"]
    (folder / "node_modules").symlink_to(INSTALLED / queue / "node_modules")
    return ["node", folder / f"{queue}.mjs"]


class WrappedQueue(QueueDatabase):
    def __init__(self, server, queue, database):
        super().__init__(server, database, "postgres")
        self.queue, self.environment, self.db = queue, self.address, self.connect()
        self.db.rows("CREATE EXTENSION ql3")

    def start(self, command, env):
        return self.spawn(command, env)

    def add(self, jobs):
        self.execute(INSTALLED / self.queue / "worker", "add", *jobs)

    def supervise(self):
        self.execute(PROGRAM, "attach", "--preset", self.queue.replace("_", "-"), "--yes")
        return self.start([PROGRAM, "supervise"], self.address)

    def set_up(self):
        """The default setup, instead of a supervisor."""
        self.db.rows("DROP EXTENSION ql3")
        self.execute(PROGRAM, "setup", "--yes", "--lock-limit", "1min")

    def work(self, name, port, slots, *options):
        if self.queue == "pg_boss":
            options += ("--tag-url", "DATABASE_URL")
        url = f"postgres://postgres@127.0.0.1:{port}/{self.database}"
        return self.start([PROGRAM, "run", *options, "--", *worker_command(self.queue), str(slots)],
                          {"WORKER": name, "DATABASE_URL": url})
