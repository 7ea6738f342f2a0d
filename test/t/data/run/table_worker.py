"""A worker for the table tasks that knows nothing of ql3. Its argument is the concurrency."""
import contextlib
import os
import signal
import sys
import threading
import time

import psycopg2

TAKE = """UPDATE tasks SET status = 'running'
           WHERE id = (SELECT id FROM tasks WHERE status = 'queued' LIMIT 1 FOR UPDATE SKIP LOCKED) RETURNING id"""
stopping = threading.Event()


def sign(path):
    with open(path, "a", encoding="ascii") as file:
        file.write(os.environ["WORKER"] + "\n")


def work():
    connection = psycopg2.connect(os.environ["DATABASE_URL"])
    connection.autocommit = True
    cursor = connection.cursor()
    while not stopping.wait(0.2):
        cursor.execute(TAKE)
        for (job,) in cursor.fetchall():
            while not os.path.exists(f"{job}.finish"):
                sign(job)
                time.sleep(0.1)
            sign(f"{job}.done")
            with contextlib.suppress(psycopg2.errors.RaiseException):
                cursor.execute("UPDATE tasks SET status = 'done' WHERE id = %s", [job])
    connection.close()


signal.signal(signal.SIGTERM, lambda *_: stopping.set())
threads = [threading.Thread(target=work) for _ in range(int(sys.argv[1]))]
for thread in threads:
    thread.start()
for thread in threads:
    thread.join()
