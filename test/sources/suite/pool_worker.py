"""pool_worker.py CHILDREN TAKE NAME_OF FINISH: sql_worker.py as a forking pool, whose parent replaces a child that ends.

A job's file gets "WORKER/PID". With $RECYCLE, the pool does everything that resembles a death without being one: idle children
exit, and a job closes its connection and runs a subprocess that has a connection of its own. With $DELEGATE, a job
runs in a subprocess, whose PID is in the file "delegate". With $ON_KILL, the parent checks its children once a second, as
Solid Queue's supervisor does, and runs that statement for each killed one.
"""

import contextlib
import os
import socket
import sys
import time

import psycopg2

children, take, name_of, finish = sys.argv[1:]
NAME = os.environ.get("NAMED") and os.environ["QL3_WORKER"]
HOST = "another-host"  # so that the supervisor cannot look for the process itself
RECYCLES = "RECYCLE" in os.environ
ON_KILL = os.environ.get("ON_KILL")
channels = {}


def connect():
    connection = psycopg2.connect(os.environ["DATABASE_URL"])
    connection.autocommit = True
    return connection


def append(name, line):
    with open(name, "a", encoding="ascii") as file:
        file.write(line + "\n")


def run_subprocess():
    if os.fork() == 0:
        with contextlib.closing(connect()):
            time.sleep(2.5)
            os._exit(0)
    os.wait()
    append("subprocesses", "ended")


def run(name, connection):
    append(name, f"{os.environ['WORKER']}/{os.getpid()}")
    if "DELEGATE" in os.environ and os.fork() == 0:
        append("delegate", str(os.getpid()))
    if RECYCLES:
        time.sleep(3)
        connection.close()
    while not os.path.exists(f"{name}.finish"):
        if RECYCLES:
            run_subprocess()
        time.sleep(0.1)


def child():
    connection, born = connect(), time.monotonic()
    while not (RECYCLES and time.monotonic() > born + 3):
        cursor = connection.cursor()
        cursor.execute(take, {"count": 1, "name": NAME or HOST, "host": HOST, "pid": os.getpid()})
        for (job,) in cursor.fetchall():
            cursor.execute(name_of, {"id": job})
            run(cursor.fetchone()[0], connection)
            connection = connect() if connection.closed else connection
            connection.cursor().execute(finish, {"ids": [job]})
        time.sleep(0.2)
    append("recycled", "ended")


def spawn():
    """As in a Node.js cluster, the parent has a channel to each child."""
    own_end, childs_end = socket.socketpair()
    pid = os.fork()
    if pid == 0:
        try:
            child()
        finally:
            os._exit(0)
    childs_end.close()
    channels[pid] = own_end


for _ in range(int(children)):
    spawn()
while True:
    ended, status = os.waitpid(-1, os.WNOHANG if ON_KILL else 0)
    if not ended:
        time.sleep(1)
        continue
    if ON_KILL and status:
        with contextlib.closing(connect()) as session:
            session.cursor().execute(ON_KILL, {"pid": ended})
    channels.pop(ended).close()
    spawn()
