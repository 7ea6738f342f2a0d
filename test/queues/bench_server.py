"""A throwaway server for the benchmarks that run real queues."""

import contextlib
import itertools
import os
import sys
from functools import partial
from pathlib import Path

import psycopg2
from workplace import ROOT, Workplace, worker_of

sys.path.insert(0, f"{ROOT}/test/lib")
from tap import Throwaway, until  # noqa: E402


class BenchServer(Throwaway):
    numbers = itertools.count()

    def execute(self, statement: str) -> None:
        with contextlib.closing(psycopg2.connect(host=self.host, port=self.port, user="postgres")) as admin:
            admin.autocommit = True
            admin.cursor().execute(statement)

    def workplace(self, queue: str) -> Workplace:
        if not worker_of(queue):
            sys.exit(f"{queue} is not installed: run make tools")
        name = f"{queue}_{next(self.numbers)}"
        self.execute(f"CREATE DATABASE {name}")
        address = {"host": self.host, "port": self.port, "user": "postgres", "dbname": name}
        return Workplace(queue, address, partial(until, pause=0.2, limit=300))

    def backend_cpu(self, place: Workplace) -> float:
        """CPU seconds of all backends that have exited. Waits for all but the workplace's own."""
        postmaster = Path(self.data, "postmaster.pid").read_text().split()[0]
        staying = "SELECT pid FROM pg_stat_activity WHERE backend_type <> 'client backend' OR pid = pg_backend_pid()"

        def clients() -> list[str]:
            others = {str(pid) for (pid,) in place.ask(staying)}
            children = Path(f"/proc/{postmaster}/task/{postmaster}/children").read_text().split()
            return [pid for pid in children if pid not in others]

        until(lambda: not clients(), "the backends to exit")
        fields = Path(f"/proc/{postmaster}/stat").read_text().rpartition(")")[2].split()
        return (int(fields[13]) + int(fields[14])) / os.sysconf("SC_CLK_TCK")
