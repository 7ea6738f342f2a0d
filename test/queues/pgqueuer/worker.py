"""A pgqueuer application with one entrypoint. test/sources/suite/sources.py describes the commands, except `cancel ID...` and `raise KEY...`."""

import asyncio
import os
import sys
from datetime import timedelta
from pathlib import Path

import asyncpg
from pgqueuer import AsyncpgDriver, Queries, QueueManager

held = set()


class QueriesWithSlots(Queries):
    """The library's own limit cannot be less than two jobs."""

    async def dequeue(self, **options):
        jobs = await super().dequeue(**options) if len(held) < int(os.environ["SLOTS"]) else []
        held.update(job.id for job in jobs)
        return jobs


async def main(command, *jobs):
    queries = QueriesWithSlots(AsyncpgDriver(await asyncpg.connect(os.environ["DATABASE_URL"])))
    if command == "install":
        await queries.install()
    if command == "cancel":
        await queries.mark_job_as_cancelled([int(job) for job in jobs])
        return
    if command == "raise":
        for key in jobs:
            await queries.enqueue("hold", None, priority=5, dedupe_key=key, on_conflict="update_priority")
        return
    for job in jobs:
        await queries.enqueue("hold", job.encode())
    if command != "work":
        return
    manager = QueueManager(queries)

    @manager.entrypoint("hold")
    async def hold(job):
        name = job.payload.decode()
        with open(name, "a", encoding="ascii") as starts:
            print(os.environ["WORKER"], file=starts)
        while not Path(f"{name}.finish").exists():
            await asyncio.sleep(0.1)
        held.remove(job.id)
        if Path(f"{name}.fail").exists():
            raise RuntimeError("the job failed")

    # Neither polling nor pgqueuer's own recovery may start a job during the test.
    hour = timedelta(hours=1)
    await manager.run(batch_size=1, dequeue_timeout=hour, heartbeat_timeout=hour)


asyncio.run(main(*sys.argv[1:]))
