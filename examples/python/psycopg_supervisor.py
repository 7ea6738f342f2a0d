#!/usr/bin/env python3
"""A supervisor with psycopg 3: checks the jobs of kind "job" until none can be claimed.

    psycopg_supervisor.py DSN NAME

Run one on every host that has workers.
"""
import os
import socket
import sys
import time
import uuid

import psycopg

AGAIN = ("08", "25006", "25P04", "40", "53", "55P03", "57")  # the SQLSTATEs and classes of temporary errors
HOST = socket.gethostname()
# Jobs that have failed before go last, because they may be slow again.
CLAIM = """SELECT id, version, source, nullif(source->>'host', '') FROM ql3.ql3_claim(%s, 16, '30 s', %s, '{job}')
            ORDER BY failure_count, lost_at"""
# The last argument leaves the job's next check to the supervisor of its host.
SETTLE = """SELECT result FROM ql3.ql3_settle_page(%s, %s, '{job}', ARRAY[%s::text], ARRAY[%s::bigint], ARRAY[%s::text],
              ARRAY[%s::interval], ARRAY[%s::text], ARRAY[%s::text])"""


class Database:
    """Each call is one statement in autocommit: no transaction is open while a probe looks."""

    def __init__(self, dsn):
        self.dsn, self.connection = dsn, None

    def once(self, statement, *values):
        if self.connection is None:
            self.connection = psycopg.connect(self.dsn, connect_timeout=10, autocommit=True)
        return self.connection.execute(statement, values).fetchall()

    def ask(self, statement, *values, patience=30.0):
        """Repeats a call whose answer was lost, as it was: ql3 knows it by its token, and answers the same."""
        end, pause = time.monotonic() + patience, 0.1
        while True:
            try:
                return self.once(statement, *values)
            except psycopg.Error as error:
                lost = self.connection.closed if self.connection else isinstance(error, psycopg.OperationalError)
                if not (lost or (error.sqlstate or "").startswith(AGAIN)) or time.monotonic() > end:
                    raise
                if not lost:
                    self.connection.close()  # another server may be the primary by now
                self.connection = None
            time.sleep(pause)
            pause = min(2 * pause, 5.0)


def probe(source):
    """Replace this probe with your own. It is right only for workers in this PID namespace (docs/5-extend/probes.md)."""
    if type(source["pid"]) is not int or source["pid"] <= 0:
        raise LookupError("the job names no PID")
    try:
        os.getpgid(source["pid"])
    except ProcessLookupError:
        return "not_running"
    return "running"


def check(source, host):
    """Returns the verdict, the delay until the next check, and a note."""
    if "host" not in (source or {}):
        return "unknown", "10 s", "the source has no column host, or the row is too large"
    if host not in (None, HOST):
        return "unknown", "0 s", "the worker is on another host"
    try:
        return probe(source), "10 s", None
    except Exception as error:
        return "unknown", "10 s", repr(error)


def main(dsn, name):
    db, owner = Database(dsn), f"{HOST}:{name}"
    while True:
        token = uuid.uuid4()  # created before the call, so that the call can be repeated
        batch = db.ask(CLAIM, owner, token)
        if not batch:
            break
        for job, version, source, host in batch:
            # The server applies the verdict and ends the claim. No result needs further action.
            [(result,)] = db.ask(SETTLE, owner, token, job, version, *check(source, host), host)
            print(f"{job}: {result}", flush=True)
    # An empty claim can also mean that the source is unreadable.
    for (detail,) in db.ask("SELECT detail FROM ql3.ql3_observe(1, '{job}') WHERE state = 'blind'"):
        sys.exit(f"cannot read the source: {detail}")


if __name__ == "__main__":
    main(*sys.argv[1:])
