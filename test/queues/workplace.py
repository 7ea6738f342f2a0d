"""A real queue in a database of its own, with workers that are processes, and ql3 supervise by its default settings."""
import os
import sys

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
sys.path.append(f"{ROOT}/test/lib")
from queue_database import QueueFixture  # noqa: E402
from wrapped import PROGRAM, Session  # noqa: E402

# A container sees its own processes only, and these are all in it.
PROBE = os.environ.get("QL3_QUEUE_PROBE") or (
    "process:" if os.readlink("/proc/self/ns/pid") == "pid:[4026531836]" else "process:container")

# What is left to do in each queue; the name is that of its folder here, and of its kind.
LEFT = {
    "graphile_worker": "SELECT count(*) FROM graphile_worker._private_jobs",
    "pg_boss": "SELECT count(*) FROM pgboss.job WHERE state < 'completed'",
    "procrastinate": "SELECT count(*) FROM procrastinate_jobs WHERE status IN ('todo', 'doing')",
    "river": "SELECT count(*) FROM river_job WHERE finalized_at IS NULL",
}


def worker_of(queue):
    """The program that `make tools` has made; None where a registry could not be reached."""
    program = f"{ROOT}/build/queues/{queue}/worker"
    return program if os.access(program, os.X_OK) else None


class Workplace(QueueFixture):
    """Use as a context manager: leaving it ends every process. `until` waits for a condition, and says for what."""

    def __init__(self, queue, address, until, release=None):
        super().__init__(address["dbname"])
        self.queue, self.worker, self.until = queue, worker_of(release or queue), until
        self.sessions.append(Session(None, **address))
        self.ask = self.sessions[0].rows
        names = {"host": "PGHOST", "port": "PGPORT", "user": "PGUSER", "password": "PGPASSWORD", "dbname": "PGDATABASE"}
        self.environment |= {names[name]: str(value) for name, value in address.items() if name in names}
        self.ask("CREATE TABLE tries (job text, pid int, at timestamptz DEFAULT clock_timestamp()); CREATE TABLE gate ()")

    def now(self):
        return self.ask("SELECT clock_timestamp()")[0][0]

    def start(self, *words):
        return self.spawn([str(word) for word in words], self.environment)

    def said(self):
        return "".join(process.output() for process in self.processes)

    def add(self, *jobs):
        self.execute(self.worker, "add", *jobs)

    def attach(self, program=PROGRAM):
        self.ask("CREATE EXTENSION IF NOT EXISTS ql3")
        self.execute(os.path.abspath(program), "attach", "--preset", self.queue, "--yes")

    def supervise(self, program=PROGRAM):
        """What the documentation tells a user to do, once the queue has its tables."""
        self.attach(program)
        self.start(os.path.abspath(program), "supervise", "--probe", f"{self.queue}={PROBE}").expect("supervising as")

    def work(self, slots, *jobs):
        """A worker that has begun with these jobs."""
        worker = self.start(self.worker, "work", slots)
        self.begun(worker, jobs)
        return worker

    def begun(self, worker, jobs, **limit):
        self.until(lambda: set(jobs) <= {job for job, in self.ask("SELECT job FROM tries WHERE pid = %s", worker.pid)},
                   f"{jobs} to run in {worker.pid}", **limit)

    def kill(self, worker):
        """When that was, by the server's clock."""
        worker.kill()
        worker.wait()
        return self.now()

    def started(self, jobs, times=1):
        """Waits until each job has started that often. Returns the PID of each job's first worker."""
        query = "SELECT job, (array_agg(pid ORDER BY at))[1] FROM tries WHERE job = ANY(%s) GROUP BY job HAVING count(*) >= %s"
        self.until(lambda: len(self.ask(query, list(jobs), times)) == len(jobs), f"start {times} of {jobs}")
        return dict(self.ask(query, list(jobs), times))

    def checked(self, after="0"):
        """Waits until the supervisor has checked the workers, at least `after` from now."""
        now = self.now()
        self.until(lambda: self.ask("SELECT 1 FROM ql3.supervisors WHERE checked_at > %s + %s::interval", now, after),
                   "a check of the workers")

    def waited(self, killed, jobs):
        """Seconds from the kill until all of the jobs ran again, and until ql3 had requeued them."""
        return tuple(map(float, self.ask("""
            SELECT extract(epoch FROM (SELECT max(at) FROM tries WHERE job = ANY(%s)) - %s),
                   coalesce(extract(epoch FROM max(judged_at) - %s), 0)
              FROM ql3.history WHERE verdict = 'not_running'""", list(jobs), killed, killed)[0]))

    def finish(self):
        """The jobs may end; until none is left."""
        self.ask("INSERT INTO gate DEFAULT VALUES")
        self.until(lambda: not self.ask(LEFT[self.queue])[0][0], "the queue to be empty")

    def tries(self):
        return sorted(self.ask("SELECT job, pid FROM tries"))
