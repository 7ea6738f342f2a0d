"""worker.py add JOB...: makes the queue's tables and puts jobs in.   worker.py work SLOTS: does them, so many at a time.
worker.py noop COUNT: adds and runs empty jobs, then exits."""
import asyncio
import os
import socket
import sys

import procrastinate

what, *words = sys.argv[1:]
connector = procrastinate.PsycopgConnector(kwargs={"application_name": f"{socket.gethostname()}:{os.getpid()}"})
app = procrastinate.App(connector=connector)


@app.task(name="job")
async def work(job):
    await connector.execute_query_async("INSERT INTO tries VALUES (%(job)s, %(pid)s)", job=job, pid=os.getpid())
    while not await connector.execute_query_all_async("SELECT true FROM gate"):
        await asyncio.sleep(0.2)


@app.task(name="noop")
async def noop():
    pass


async def main():
    async with app.open_async():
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
