"""jobs.py NAME ATTEMPTS: enqueues a job for Oban for Python. It appends its PID to the file NAME, and ends when NAME.finish exists."""

import asyncio
import os
import sys

from oban import Oban, worker
from psycopg_pool import AsyncConnectionPool


@worker()
class Hold:
    async def process(self, job):
        with open(job.args["name"], "a", encoding="ascii") as file:
            file.write(f"{os.getpid()}\n")
        while not os.path.exists(job.args["name"] + ".finish"):
            await asyncio.sleep(0.1)


async def enqueue(name, attempts):
    import jobs  # Oban finds a worker's class by its module, which must not be __main__.

    async with AsyncConnectionPool(os.environ["OBAN_DSN"], min_size=1, open=False) as pool:
        await Oban(pool=pool, prefix=os.environ["OBAN_PREFIX"]).enqueue(jobs.Hold.new({"name": name}, max_attempts=int(attempts)))


if __name__ == "__main__":
    asyncio.run(enqueue(*sys.argv[1:]))
