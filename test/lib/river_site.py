"""River's real tables and preset, for tests of evidence. The workers are shell scripts, so that a test chooses their names."""

import os
import re
import socket

from tap import ok
from wrapped import PROGRAM, until
from wrapped_queue import WrappedQueue

HOST = socket.gethostname()
PROCESS = "process:" if os.readlink("/proc/self/ns/pid") == "pid:[4026531836]" else "process:container"


def wrapped(script, *options):
    return [PROGRAM, "run", *options, "--", "sh", "-c", script]


class RiverSite(WrappedQueue):
    def __init__(self, server, database, program=PROGRAM):
        super().__init__(server, "river", database)
        self.program = program
        self.add([])
        self.execute(program, "attach", "--preset", "river", "--yes")

    def supervisor(self, *options, probe=PROCESS):
        return self.start([self.program, "supervise", "--probe", f"river={probe}", *options], self.address)

    def worker_environment(self, name):
        """For the real worker of wrapped_queue, which then connects through the socket in PGHOST."""
        return self.address | {"DATABASE_URL": f"postgres:///{self.database}", "WORKER": name}

    def take(self, job, name):
        """Adds a job. Returns the shell command with which a worker takes it; the shell expands `name`."""
        self.add([job])
        return (f'psql -Xqc "UPDATE river_job SET state = \'running\', attempt = attempt + 1, attempted_at = now(),'
                f' attempted_by = ARRAY[\'{name}\'] WHERE args ->> \'job\' = \'{job}\'"')

    def column(self, job, name):
        """A column of the preset's view, or None if the job is not running."""
        return self.db.value(f"SELECT s.{name} FROM ql3_river AS s JOIN river_job AS j USING (id) WHERE j.args ->> 'job' = %s", job)

    def state(self, job):
        """Returns "requeued", or the state and reason of the job's worker. A job that was spared at a shutdown has no error."""
        return self.db.value("""
            SELECT CASE WHEN j.errors IS NOT NULL OR j.attempt > 1 OR j.attempt = 1 AND j.state = 'available' THEN 'requeued'
                        ELSE coalesce(w.state || ': ' || w.reason, 'unchecked') END
              FROM river_job AS j LEFT JOIN ql3_river AS s USING (id)
              LEFT JOIN ql3.workers AS w ON to_jsonb(s) @> w.worker::jsonb
             WHERE j.args ->> 'job' = %s""", job)

    def expect(self, job, pattern, name):
        """Waits until the job's state begins with the pattern. A job that was requeued instead fails at once."""
        try:
            state = until(lambda: re.match(f"{pattern}|requeued", self.state(job)), job, pause=0.2).string
        except TimeoutError:
            state = self.state(job)
        ok(re.match(pattern, state), name, state)

    def evidence(self, job):
        return self.db.value("SELECT errors[1] ->> 'trace' FROM river_job WHERE args ->> 'job' = %s", job)
