"""A temporary server that counts the buffers, the instructions and the CPU time of a client's sessions."""

import contextlib
import dataclasses
import os
import re
import shlex
import signal
import subprocess
import tempfile
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

import psycopg2

ROOT = Path(__file__).resolve().parents[3]
THROWAWAY = ROOT / "test/tools/throwaway"
PROGRAM = os.environ.get("QL3_BIN", str(ROOT / "build/bin/ql3"))
# A backend inherits the postmaster's count, so it starts again at InitProcess.
CALLGRIND = ["valgrind", "-q", "--tool=callgrind", "--zero-before=InitProcess", "--callgrind-out-file=profile.%p"]
SETTINGS = ("autovacuum=off", "jit=off", "shared_buffers=512MB", "max_wal_size=4GB", "max_parallel_workers_per_gather=0",
            "ql3.claim_transaction_timeout=10min")


@dataclasses.dataclass(frozen=True)
class Cost:
    buffers: float
    instructions: float  # 0 without Callgrind
    microseconds: float  # of CPU time, in steps of 10 ms

    def each_of(self, count: int) -> "Cost":
        return Cost(self.buffers / count, self.instructions / count, self.microseconds / count)


class Meter:
    def __init__(self, cleanup: contextlib.ExitStack) -> None:
        self.cleanup = cleanup
        self.folder = Path(cleanup.enter_context(tempfile.TemporaryDirectory(prefix="ql3_bench_")))
        self.environment = {"PATH": os.environ["PATH"], "QL3_PGROOT": os.environ.get("QL3_PGROOT", str(ROOT / "build/pgroot")),
                            "QL3_STATE_DIR": str(self.folder / "state"), "QL3_LOCK_LIMIT": "60s", "HOME": str(self.folder)}
        cleanup.callback(self.run, THROWAWAY, "stop", self.folder / "server")
        exports = self.run(THROWAWAY, "start", self.folder / "server", *SETTINGS)
        self.environment.update(word.split("=", 1) for word in shlex.split(exports)[1:])
        self.environment["PATH"] = f"{self.environment['PGBIN']}:{self.environment['PATH']}"
        self.environment["QL3_POSTGRES_BIN"] = self.environment["PGBIN"]
        self.data = Path(self.environment["PGDATA"])
        self.observer = self.connect("postgres")

    def run(self, *words: str | Path, given: str = "", codes: tuple[int, ...] = (0,), **environment: str) -> str:
        done = subprocess.run(words, env={**self.environment, **environment}, input=given, capture_output=True, text=True, check=False)
        if done.returncode not in codes:
            raise RuntimeError(f"{words} exited with {done.returncode}: {done.stdout[-2000:]}{done.stderr[-2000:]}")
        return done.stdout

    def url(self, database: str) -> str:
        return f"postgresql://postgres@/{database}?host={self.environment['PGHOST']}&port={self.environment['PGPORT']}"

    def connect(self, database: str) -> Any:
        connection = psycopg2.connect(self.url(database))
        connection.autocommit = True
        return connection.cursor()

    def value(self, statement: str, *parameters: object) -> Any:
        self.observer.execute(statement, parameters)
        return self.observer.fetchone()[0]

    def count_instructions(self) -> None:
        """Restarts the server under Callgrind."""
        owner = self.data.stat()
        as_owner = ["setpriv", f"--reuid={owner.st_uid}", f"--regid={owner.st_gid}", "--clear-groups"] if os.getuid() == 0 else []
        self.run(*as_owner, "pg_ctl", "-s", "stop")
        with (self.folder / "log").open("w") as log:
            server = subprocess.Popen([*as_owner, *CALLGRIND, "postgres"], cwd=self.data, env=self.environment, stdout=log, stderr=log)
        self.cleanup.enter_context(server)
        self.cleanup.callback(server.send_signal, signal.SIGINT)
        while "accepting" not in self.run("pg_isready", codes=(0, 1, 2)):
            time.sleep(0.5)
        self.observer = self.connect("postgres")

    def settled_totals(self, database: str) -> tuple[int, float]:
        """The buffers and the microseconds of the sessions that have ended, once the postmaster has collected all of this database."""
        known = {str(pid) for pid in self.value("SELECT array_agg(pid) FROM pg_stat_activity WHERE datname IS DISTINCT FROM %s", database)}
        postmaster = (self.data / "postmaster.pid").read_text().split()[0]
        while set(Path(f"/proc/{postmaster}/task/{postmaster}/children").read_text().split()) - known:
            time.sleep(0.02)
        ticks = sum(map(int, Path(f"/proc/{postmaster}/stat").read_text().rpartition(")")[2].split()[13:15]))
        buffers = self.value("SELECT blks_hit + blks_read FROM pg_stat_database WHERE datname = %s", database)
        return int(buffers), ticks * 1e6 / os.sysconf("SC_CLK_TCK")

    def measure(self, database: str, client: Callable[[], object]) -> Cost:
        """Every session of the database must end with `client`."""
        before = self.settled_totals(database)
        for profile in self.data.glob("profile.*"):
            profile.unlink()
        client()
        after = self.settled_totals(database)
        counts = [re.findall(r"^summary: (\d+)", profile.read_text(), re.M) for profile in self.data.glob("profile.*")]
        return Cost(after[0] - before[0], sum(int(count) for each in counts for count in each), after[1] - before[1])
