"""A queue's database on a Stage, for the tests of the SQL that ql3 attach installs. Its workers are plain connections."""

import itertools
import os
import sys
import traceback

import psycopg2
import sql_coverage
import tap
from program import Stage

OBJECTS = """
SELECT oid::regclass::text FROM pg_class WHERE oid >= 16384 AND relnamespace <> 'pg_toast'::regnamespace
UNION ALL SELECT oid::regprocedure::text FROM pg_proc WHERE oid >= 16384
UNION ALL SELECT nspname FROM pg_namespace WHERE nspname LIKE 'ql3_%'
UNION ALL SELECT tgrelid::regclass || ' ' || tgname FROM pg_trigger"""
numbers = itertools.count()


def ask(connection, statement, *values, **named):
    with connection.cursor() as cursor:
        cursor.execute(statement, values or named or None)
        return cursor.fetchall() if cursor.description is not None else cursor.rowcount


def start_stage():
    stage = Stage(os.path.basename(sys.argv[0]), "fsync=off", "timezone=UTC")
    stage.ask("ALTER ROLE app LOGIN")
    return stage


def selected(cases):
    """The cases that CASES names, or all."""
    return [case for case in cases if case.__name__ in os.environ.get("CASES", case.__name__).split()]


class StagedQueue:
    """A subclass supplies migrate(), which creates the queue's tables once for each template. The role app owns them."""

    def __init__(self, stage, kind, template):
        self.stage, self.kind, self.connections, self.database = stage, kind, [], template
        if not stage.ask("SELECT 1 FROM pg_database WHERE datname = %s", template):
            stage.ask(f"CREATE DATABASE {template} OWNER app")
            ask(self.connect("postgres"), """
                RESET search_path; CREATE EXTENSION ql3; ALTER SCHEMA public OWNER TO app;
                SELECT ql3.ql3_grant('supervisor', 'runtime'), ql3.ql3_grant('app', 'operator')""")
            self.migrate()
            self.disconnect()
        self.database = f"site_{next(numbers)}"
        stage.ask(f"CREATE DATABASE {self.database} OWNER app TEMPLATE {template}")
        self.db, self.admin = self.connect(), self.connect("postgres")

    def play(self, case, title):
        """Runs the case, and drops the database."""
        try:
            case(self)
        except Exception:
            tap.ok(False, title, traceback.format_exc(limit=-3))
        self.disconnect()
        sql_coverage.collect(self.stage, self.database)
        self.stage.ask(f"DROP DATABASE {self.database} WITH (FORCE)")

    def connect(self, user="app", name="", via=None):
        server = via or self.stage
        connection = psycopg2.connect(host=server.host, port=server.port, user=user, dbname=self.database, application_name=name)
        connection.autocommit = True
        self.connections.append(connection)
        return connection

    def disconnect(self):
        while self.connections:
            self.connections.pop().close()

    def ask(self, statement, *values, **named):
        return ask(self.db, statement, *values, **named)

    def value(self, statement, *values, **named):
        return self.ask(statement, *values, **named)[0][0]

    def objects(self):
        return set(self.ask(OBJECTS))

    def start(self, *words, user="app"):
        sql_coverage.collect(self.stage, self.database)  # a function that is replaced loses its counts
        return self.stage.start(*words, "--dsn", self.stage.dsn(user, database=self.database))

    def ql3(self, *words, user="app", check=True):
        run = self.start(*words, user=user)
        if run.wait() and check:
            raise AssertionError(f"ql3 {words} exited with {run.code}: {run.err}")
        return run

    def unreadable(self):
        """Why the extension cannot read the kind, or None."""
        rows = ask(self.admin, "SELECT detail FROM ql3.ql3_observe(1, %s) WHERE state = 'blind'", [self.kind])
        return rows[0][0] if rows else None
