"""A --table queue whose workers are only sessions, so that a test can afford thousands of deaths."""

import itertools

from wrapped import Session

JOBS = """CREATE TABLE jobs (tenant text, number int, status text NOT NULL DEFAULT 'queued', is_last boolean DEFAULT false,
                             requeued_at timestamptz, PRIMARY KEY (tenant, number))"""
TABLE = ("--table", "jobs", "--running", "status = 'running'", "--requeue", "status = 'queued', requeued_at = clock_timestamp()",
         "--fail", "status = 'failed'", "--fail-when", "is_last")
OWN = "ql3_queue_jobs.ql3_jobs"
numbers = itertools.count(1)


def take(queue, count=1, tenant="a", is_last=False):
    """A worker takes new jobs. Returns its tag and their numbers."""
    tag, jobs = f"ql3:{next(numbers):016x}", [next(numbers) for _ in range(count)]
    worker = Session(f"{queue.url}&application_name={tag}")
    worker.rows(f"SELECT {OWN}_incarnation_register(%s, '1 hour', 'host', 1, '1 s', false)", tag)
    worker.rows("INSERT INTO jobs (tenant, number, is_last) SELECT %s, unnest(%s), %s", tenant, jobs, is_last)
    worker.rows("UPDATE jobs SET status = 'running' WHERE number = ANY (%s)", jobs)
    worker.connection.close()
    return tag, jobs


def die(queue, **options):
    tag, jobs = take(queue, **options)
    queue.db.rows(f"SELECT {OWN}_incarnation_exit(%s, 9), {OWN}_incarnation_released(%s)", tag, tag)
    return jobs
