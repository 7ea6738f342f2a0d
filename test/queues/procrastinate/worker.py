"""worker.py add JOB...: makes the queue's tables and puts jobs in.   worker.py work SLOTS: does them, so many at a time.
worker.py noop COUNT: adds and runs empty jobs, then exits."""
import asyncio
import contextlib
import os
import socket
import sys

import procrastinate

what, *words = sys.argv[1:]
name = os.environ.get("PGAPPNAME") or f"{socket.gethostname()}:{os.getpid()}"  # "ql3 run" sets the former
connector = procrastinate.PsycopgConnector(kwargs={"application_name": name})
app = procrastinate.App(connector=connector)


@app.task(name="job")
async def work(job):
    await connector.execute_query_async("INSERT INTO tries VALUES (%(job)s, %(pid)s)", job=job, pid=os.getpid())
    while not await connector.execute_query_all_async("SELECT true FROM gate"):
        await asyncio.sleep(0.2)


@app.task(name="noop")
async def noop():
    pass


async def retry_stalled_jobs():
    """Procrastinate's own recovery, enabled by OWN_RECOVERY=1."""
    while True:
        await asyncio.sleep(1)
        for job in await app.job_manager.get_stalled_jobs(seconds_since_heartbeat=10):
            with contextlib.suppress(procrastinate.exceptions.ConnectorException):  # another worker was first
                await app.job_manager.retry_job(job)


async def main():
    async with app.open_async():
        if what == "work" and os.environ.get("OWN_RECOVERY"):
            await asyncio.gather(retry_stalled_jobs(), app.run_worker_async(concurrency=int(words[0]), update_heartbeat_interval=3))
        if what == "work":
            await app.run_worker_async(concurrency=int(words[0]))
            return
        if what == "noop":
            for _ in range(int(words[0])):
                await noop.defer_async()
            await app.run_worker_async(wait=False)
            return
        if not await app.check_connection_async():
            await app.schema_manager.apply_schema_async()
        for job in words:
            await work.defer_async(job=job)


asyncio.run(main())
