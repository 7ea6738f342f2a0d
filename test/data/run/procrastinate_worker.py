"""A worker that knows nothing of ql3. Its argument is the concurrency."""
import asyncio
import os
import sys
import time

import procrastinate

app = procrastinate.App(connector=procrastinate.PsycopgConnector(
    conninfo=os.environ["DATABASE_URL"], min_size=1, max_size=2, kwargs={"prepare_threshold": None}))


def sign(path):
    with open(path, "a", encoding="ascii") as file:
        file.write(os.environ["WORKER"] + "\n")


@app.task(name="job")
async def work(job):
    while not os.path.exists(f"{job}.finish"):
        sign(job)
        if os.path.exists(f"{job}.block"):
            time.sleep(0.1)
        else:
            await asyncio.sleep(0.1)
    if os.path.exists(f"{job}.fail"):
        raise RuntimeError("the job failed")
    sign(f"{job}.done")


app.run_worker(concurrency=int(sys.argv[1]))
