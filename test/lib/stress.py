"""Helpers of the tests of the server: its sessions.

Sizes: QL3_STRESS=full runs what the issue of each test names; otherwise a share that fits the CI's time.
"""

import os
import uuid

import psycopg2

from tap import ROOT, Throwaway, done, note, ok, same, until  # most of it for the tests  # noqa: F401

FULL = os.environ.get("QL3_STRESS", "") == "full"

# Retryable or documented answers of a server whose clients are being killed: terminated by an
# administrator, lock not got within 1 s, the fence of require_fence lost.
DOCUMENTED = {"57P01", "55P03", "55000"}


def size(small, full):
    return full if FULL else small


class Server(Throwaway):
    """With the extension in database postgres."""

    def __init__(self, name, *settings, primary=None):
        super().__init__(name, *settings, primary=primary)
        self.address = dict(host=self.host, port=self.port, user="postgres")
        if not primary:
            with self.connect() as db:
                run(db, "CREATE EXTENSION ql3")

    def connect(self, name="", **options):
        db = psycopg2.connect(
            dbname="postgres", application_name=name, options=" ".join(f"-c {k}={v}" for k, v in options.items()),
            **self.address
        )
        db.autocommit = True
        return db


def run(db, statement, *values):
    """Runs one statement; its rows, or None."""
    with db.cursor() as cursor:
        cursor.execute(statement, values or None)
        return cursor.fetchall() if cursor.description else None


def value(db, statement, *values):
    return run(db, statement, *values)[0][0]


def code(db, statement, *values):
    """What a statement answers first, or its SQLSTATE."""
    try:
        rows = run(db, statement, *values)
        return rows[0][0] if rows else None
    except psycopg2.Error as error:
        return error.pgcode or str(error).split("\n", maxsplit=1)[0]


def token():
    return str(uuid.uuid4())
