"""sql_worker.py SLOTS TAKE NAME_OF FINISH: a worker that knows nothing of ql3, except with $NAMED.

sources.py describes the statements.
"""

import os
import signal
import socket
import sys
import threading
import time

import psycopg2

slots, take, name_of, finish = sys.argv[1:]
stopping = threading.Event()


def work():
    connection = psycopg2.connect(os.environ["DATABASE_URL"])
    connection.autocommit = True
    cursor = connection.cursor()
    host = socket.gethostname()
    own_name = f"{os.environ.get('QL3_WORKER', '')}0@{host}" if os.environ.get("NAMED") else host
    while not stopping.wait(0.2):
        cursor.execute(take, {"count": 1, "name": own_name, "host": host, "pid": os.getpid()})
        for (job,) in cursor.fetchall():
            cursor.execute(name_of, {"id": job})
            (name,) = cursor.fetchone()
            while True:
                with open(name, "a", encoding="ascii") as file:
                    file.write(os.environ["WORKER"] + "\n")
                if os.path.exists(f"{name}.finish"):
                    break
                time.sleep(0.1)
            cursor.execute(finish, {"ids": [job]})
    connection.close()


signal.signal(signal.SIGTERM, lambda *_: stopping.set())
threads = [threading.Thread(target=work) for _ in range(int(slots))]
for thread in threads:
    thread.start()
for thread in threads:
    thread.join()
