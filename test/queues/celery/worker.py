"""Celery with its prefork pool, whose tasks keep their state in the table "tasks" of the sources' suite.

"add ID..." sends a task for each row, and "work" starts a worker with two children. The broker is a folder.
A job appends "$WORKER/PID" to the file with its name, and ends when NAME.finish exists.
"""

import functools
import os
import sys
import time

import psycopg2
from celery import Celery

os.makedirs("broker", exist_ok=True)
app = Celery("worker", broker="filesystem://")
app.conf.update(broker_transport_options={"data_folder_in": "broker", "data_folder_out": "broker", "polling_interval": 0.1},
                worker_prefetch_multiplier=1, task_ignore_result=True)


@functools.cache
def database():
    connection = psycopg2.connect(os.environ["DATABASE_URL"])
    connection.autocommit = True
    return connection.cursor()


@app.task(name="hold")
def hold(job):
    pid = f", pid = {os.getpid()}" if "NAMES_PID" in os.environ else ""
    database().execute(f"UPDATE tasks SET status = 'running'{pid} WHERE id = %s RETURNING name", [job])
    (name,) = database().fetchone()
    with open(name, "a", encoding="ascii") as file:
        file.write(f"{os.environ['WORKER']}/{os.getpid()}\n")
    while not os.path.exists(f"{name}.finish"):
        time.sleep(0.1)
    database().execute("UPDATE tasks SET status = 'done' WHERE id = %s", [job])


if sys.argv[1] == "add":
    for each in sys.argv[2:]:
        hold.delay(int(each))
else:
    app.worker_main(["worker", "--pool=prefork", "--concurrency=2", "--without-mingle", "--without-gossip", "--without-heartbeat"])
