"""A worker of the table `jobs`, which takes one job and never finishes it.

While it has the job, it appends its name to the file job.ID, whatever happens to the database. HABIT is one of:
    polls   it keeps a session, and uses it twice a second
    brief   it opens a connection for each statement, and closes it at once
    locks   it keeps a transaction open that has locked the job's row
    copies  it also begins a COPY in that transaction, and sends no data
    waits   it also waits for that lock in a second session
    queries it also runs a statement that takes an hour in that transaction
    sleeps  it keeps a session, and does not use it once it has the job
    idle    it polls, and takes no job
    greedy  it polls, and takes every job
"""

import contextlib
import os
import threading
import time

import psycopg2

NAME, HABIT = os.environ["WORKER"], os.environ["HABIT"]
TAKE = """UPDATE jobs SET status = 'running' WHERE %s AND status = 'queued'
             AND id = (SELECT min(id) FROM jobs WHERE status = 'queued') RETURNING id"""


def run(job):
    while True:
        with open(f"job.{job}", "a", encoding="ascii") as file:
            file.write(NAME + "\n")
        time.sleep(0.25)


def block(cursor, job):
    if HABIT == "copies":
        cursor.copy_expert("COPY jobs FROM STDIN", os.fdopen(os.pipe()[0]))
    elif HABIT == "waits":
        psycopg2.connect(os.environ["WORKER_DSN"]).cursor().execute("SELECT FROM jobs WHERE id = %s FOR UPDATE", [job])
    elif HABIT == "queries":
        cursor.execute("SELECT pg_sleep(3600)")
    elif HABIT == "scans":
        cursor.execute("""SELECT pg_sleep(18);
                          SELECT set_config(name, 'on', false) FROM pg_settings WHERE name IN ('force_parallel_mode', 'debug_parallel_query');
                          SELECT pg_sleep(3600)""")


connection, has_job = None, False
while True:
    try:
        if connection is None:
            connection = psycopg2.connect(os.environ["WORKER_DSN"])
            connection.autocommit = True
        cursor = connection.cursor()
        cursor.execute(TAKE, [HABIT == "greedy" or (HABIT != "idle" and not has_job)])
        for (taken,) in cursor.fetchall():
            has_job = True
            if HABIT in ("locks", "copies", "waits", "queries"):
                cursor.execute("BEGIN; SELECT FROM jobs WHERE id = %s FOR UPDATE", [taken])
            threading.Thread(target=run, args=[taken]).start()
            block(cursor, taken)
        if has_job and HABIT in ("locks", "sleeps"):
            threading.Event().wait()
        if HABIT == "brief":
            connection.close()
            connection = None
    except psycopg2.Error:
        with contextlib.suppress(AttributeError):
            connection.close()
        connection = None
    time.sleep(0.5)
