"""Follows ql3's advice beside an application, and checks that the problem ends and nothing else changes.

A case declares with @follows which texts of the source it covers. test/checkers/advice requires a case for each text that has a statement.
"""
import concurrent.futures
import contextlib
import functools
import itertools
import os
import re
from pathlib import Path

import psycopg2
import tap
from queue_database import QueueDatabase, execute_on
from tap import has, ok, same, until
from wrapped import PROGRAM, Session, dsn_of

# The first owns the database and its tables. Row security limits the second to the tenant north, and the third makes the backups.
LOGINS = ("app", "web", "nightly")
SETTINGS = ("fsync", "full_page_writes", "synchronous_commit", "synchronous_standby_names", "default_transaction_isolation",
            "default_transaction_read_only", "session_replication_role")
JOBS = '"Shop\'s"."Job List"'
TABLE = ("--table", JOBS, "--kind", "jobs", "--running", "status = 'running'", "--requeue", "status = 'queued'")
TABLES = f"""
    CREATE SCHEMA "Shop's";
    CREATE TABLE {JOBS} (id int PRIMARY KEY, tenant text, status text, "Started At" timestamptz DEFAULT now());
    CREATE TABLE orders (id int PRIMARY KEY, tenant text);
    CREATE TABLE ticks (id serial PRIMARY KEY);
    ALTER TABLE orders ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY;
    CREATE POLICY own_rows ON orders USING (tenant = current_setting('app.tenant'));
    GRANT USAGE ON SCHEMA "Shop's" TO web;
    GRANT SELECT ON {JOBS}, orders, ticks, ticks_id_seq TO web"""
ROWS = f"""INSERT INTO {JOBS} VALUES (1, 'north', 'running'), (2, 'south', 'running'), (3, 'south', 'done');
           INSERT INTO orders VALUES (1, 'north'), (2, 'south')"""
RELATIONS = """
    SELECT c.oid, format('%I.%I', nspname, relname), nspname ~ '^ql3(_|$)' OR relname ~ '^ql3_', relkind IN ('r', 'p'),
           has_table_privilege(c.oid, 'SELECT') AND has_schema_privilege(n.oid, 'USAGE')
      FROM pg_class AS c JOIN pg_namespace AS n ON n.oid = relnamespace
     WHERE relkind IN ('r', 'p', 'v') AND nspname !~ '^(pg_|information_schema$)' AND relname <> 'ticks'"""
STATEMENT = re.compile(r"""\b(?:ALTER|CREATE|DELETE|DROP|GRANT|RESET|REVOKE|SELECT|SET|UPDATE) (?:'[^']*'|"[^"]*"|[^'";])*;""")
numbers = itertools.count(1)
followed = []


def follows(path, *fragments):
    """The case follows the advice of the source files that match `path`. Each fragment is in that source, and in the printed text."""
    def decorate(case):
        @functools.wraps(case)
        def checked():
            case()
            same([each for each in fragments if not any(each in text for text in followed)], [], f"the case has followed its advice of {path}")
        return checked
    return decorate


def statements_in(advice):
    return STATEMENT.findall(advice)


def start_server(name, *settings):
    server = tap.Throwaway(name, "wal_level=logical", "wal_retrieve_retry_interval=100ms", *settings)
    execute_on(server, """CREATE ROLE app LOGIN; CREATE ROLE web LOGIN; CREATE ROLE nightly LOGIN BYPASSRLS IN ROLE pg_read_all_data;
                          ALTER ROLE app SET app.tenant = north; ALTER ROLE web SET app.tenant = north""")
    return server


class Shop(QueueDatabase):
    """An application with two tenants. Its subscriber, `replica`, is another database of the server."""

    def __init__(self, server, published="TABLE ticks", extension=True):
        super().__init__(server, f"shop_{next(numbers)}")
        self.replica = QueueDatabase(server, f"{self.database}_replica")
        for site in self, self.replica:
            site.db, site.admin = site.connect(), site.connect("postgres")
            site.environment = {"QL3_DSN": dsn_of(server, "app", site.database),
                                "PATH": f"{os.path.dirname(PROGRAM)}:{server.programs}:{os.environ['PATH']}"}
            site.db.rows(TABLES)
        self.admin.rows(ROWS)
        if extension:
            self.admin.rows("CREATE EXTENSION ql3; SELECT ql3.ql3_grant('app', 'runtime'), ql3.ql3_grant('app', 'operator')")
        self.admin.rows(f"CREATE PUBLICATION feed FOR {published}")
        self.admin.rows("SELECT pg_create_logical_replication_slot(current_database(), 'pgoutput')")
        self.replica.admin.rows(f"CREATE SUBSCRIPTION {self.database} CONNECTION '{dsn_of(server, 'postgres', self.database)}'"
                                " PUBLICATION feed WITH (create_slot = false, copy_data = false)")

    def close(self):
        self.replica.admin.rows(f"DROP SUBSCRIPTION {self.database}")
        self.replica.close()
        super().close()

    @contextlib.contextmanager
    def login(self, role):
        """A new session, which has the role's present settings."""
        session = Session(dsn_of(self.server, role, self.database))
        with contextlib.closing(session.connection):
            yield session

    def remedy(self, check, role="postgres"):
        """Of ql3_ready. None if the check passes."""
        with self.login(role) as session:
            return session.value("SELECT remedy FROM ql3.ql3_ready() WHERE check_name = %s AND NOT ok", check)

    def fixes(self, check):
        """Of ql3 doctor."""
        return [each["fix"] for each in self.json("doctor", codes=(0, 1))["findings"] if each["check"] == check]

    def custom_source_fixes(self):
        """ql3 status prints them if it is asked to check the waiting jobs."""
        return re.findall(r"(?s:this is a custom source.*?)fix: (.*)", self.ql3("status", "--max-wait", "1min", codes=(0, 1)))

    def hint(self, statement, role="app"):
        """Of the statement's error or last warning. None if it has neither."""
        with self.login(role) as session:
            try:
                session.rows(statement)
            except psycopg2.Error as error:
                return error.diag.message_hint or str(error)
            return "".join(session.connection.notices).rpartition("HINT:  ")[2].strip() or None

    def dump(self, role):
        """The names of the dumped tables, or None if pg_dump fails."""
        process = self.spawn(["pg_dump", dsn_of(self.server, role, self.database)], self.environment)
        return None if process.wait(tap.DEADLINE) else set(re.findall(r"^-- Data for Name: (.*?);", process.output(), re.M))

    def replicates(self):
        log = Path(self.server.log)
        start = log.stat().st_size
        tick = self.admin.value("INSERT INTO public.ticks DEFAULT VALUES RETURNING id")

        def has_arrived():
            return self.replica.admin.value("SELECT true FROM ticks WHERE id = %s", tick)

        until(lambda: has_arrived() or re.search(rb"logical replication .* exited with exit code 1", log.read_bytes()[start:]), "the subscriber")
        return bool(has_arrived())

    def facts(self):
        """What advice must not change. A key begins with the name by which a case accepts a change."""
        found = {("replication",): self.replicates()}
        for role in LOGINS:
            with self.login(role) as session:
                for setting in SETTINGS:
                    found[setting, role] = session.value(f"SHOW {setting}")
                for oid, name, is_ours, _, may_read in session.rows(RELATIONS):
                    found[f"rows of {role}", oid] = may_read and (is_ours or sorted(session.rows(f"SELECT t::text FROM {name} AS t")))
        return found

    def blocks_writes(self, session, statement):
        """Runs the statement while a transaction of the application is open. Returns whether another would have had to wait for it."""
        tables = ", ".join(name for _, name, is_ours, is_table, _ in self.admin.rows(RELATIONS) if is_table and not is_ours)
        lock = f"BEGIN; LOCK {tables} IN ROW EXCLUSIVE MODE NOWAIT"
        pid = session.connection.get_backend_pid()
        with concurrent.futures.ThreadPoolExecutor(1) as pool, self.login("postgres") as writer, self.login("postgres") as second:
            writer.rows(lock)
            running = pool.submit(session.rows, statement)
            until(lambda: running.done() or self.admin.value("SELECT pg_blocking_pids(%s) <> '{}'", pid), statement)
            try:
                second.rows(f"{lock}; COMMIT")
                is_blocked = False
            except psycopg2.errors.LockNotAvailable:
                is_blocked = True
            writer.rows("COMMIT")
            running.result(tap.DEADLINE)
        return is_blocked

    def follow(self, advice, has_ended, steps=None, role="postgres", price=None):
        """Runs the advice's statements as `role`. If the advice has prose or placeholders, `steps` are the statements and functions that carry it out.

        `price` has each fact that must change, with the words in which the advice says so.
        """
        followed.append(advice)
        steps, price = steps or statements_in(advice), price or {}
        tap.note(advice)
        ok(steps and not has_ended(), "the problem exists, and the advice has something to run", advice)
        before, dumped, changed = self.facts(), self.dump("nightly"), set()
        assert dumped and before["replication",], "the application works at first"
        with self.login(role) as session:
            for step in steps:
                if callable(step):
                    step()
                elif self.blocks_writes(session, step):
                    changed.add("writes")
        if any("pg_reload_conf" in step for step in steps if not callable(step)):
            self.reload()
        ok(has_ended(), "the problem has ended", advice)
        after = self.facts()
        changed |= {key[0] for key in before.keys() & after.keys() if before[key] != after[key]}
        if not dumped <= (self.dump("nightly") or set()):
            changed.add("dump")
        same(changed, set(price), "nothing else has changed" + (f", except {' and '.join(price)}" if price else ""))
        for fact, words in price.items():
            has(advice, words, f"the advice names its effect on {fact}")

    def reload(self):
        """Returns once new sessions have the server's present configuration."""
        now = self.admin.value("SELECT clock_timestamp()")
        self.admin.rows("SELECT pg_reload_conf()")

        def is_loaded():
            with self.login("postgres") as session:
                return session.value("SELECT pg_conf_load_time() > %s", now)

        until(is_loaded, "the reload")
