"""A database with the SQL that ql3 attach installs, in which the clocks and pg_stat_activity read settings of the session."""

import functools
import itertools
import subprocess

import tap
from wrapped import ENVIRONMENT, PROGRAM, Session, dsn_of

HOME = "ql3_queue_jobs.ql3_jobs"
START = 1_800_000_000
SLOTS = 30
JOBS = """CREATE TABLE jobs (id bigint PRIMARY KEY, status text NOT NULL DEFAULT 'queued', attempts integer NOT NULL DEFAULT 0,
                             run_at timestamptz NOT NULL DEFAULT now(), lane text NOT NULL DEFAULT 'main', note text,
                             worker text, started timestamptz, CHECK (attempts <= 100))"""
TABLE = ("--table", "jobs", "--running", "status = 'running'", "--requeue", "status = 'queued', note = now()::text")
FAIL = ("--fail", "status = 'failed'", "--fail-when", "attempts >= 100")
NOW = "to_timestamp(current_setting('sim.now')::float8)"
STUBS = {
    "now()": ("timestamptz STABLE", NOW),
    "transaction_timestamp()": ("timestamptz STABLE", NOW),
    "statement_timestamp()": ("timestamptz STABLE", NOW),
    "clock_timestamp()": ("timestamptz", f"{NOW} + current_setting('sim.slept')::interval"),
    "pg_sleep(float8)": ("void", "set_config('sim.slept', '1 min', true)"),
    "pg_postmaster_start_time()": ("timestamptz STABLE", "to_timestamp(current_setting('sim.started')::float8)"),
    "pg_backend_pid()": ("integer STABLE", "current_setting('sim.pid')::integer"),
    "pg_terminate_backend(integer)": ("boolean", "public.terminate($1)"),
}
TERMINATE = """
CREATE FUNCTION terminate(pid integer) RETURNS boolean LANGUAGE plpgsql AS $$
BEGIN
  IF current_setting('sim.sessions')::jsonb @> jsonb_build_array(jsonb_build_object('pid', pid, 'is_protected', true)) THEN
    RAISE insufficient_privilege;
  END IF;
  RETURN pg_notify('terminated', pid::text) IS NOT NULL;
END $$"""
ACTIVITY = """
ALTER VIEW pg_catalog.pg_stat_activity RENAME TO real_stat_activity;
CREATE VIEW pg_catalog.pg_stat_activity AS
SELECT pid, name AS application_name, session_user AS usename, current_database() AS datname, 1 AS datid, 1 AS usesysid,
       CASE WHEN waits THEN 'active' WHEN locks THEN 'idle in transaction' ELSE 'idle' END AS state, 'Client' AS wait_event_type,
       'client backend' AS backend_type, NULL::inet AS client_addr, to_timestamp(opened) AS backend_start,
       to_timestamp(used) AS query_start, to_timestamp(used) AS state_change,
       CASE WHEN locks THEN to_timestamp(used) END AS xact_start, CASE WHEN locks THEN '1'::xid END AS backend_xid
  FROM json_to_recordset(current_setting('sim.sessions')::json)
       AS s (pid integer, name text, opened float8, used float8, locks boolean, waits boolean)"""
numbers = itertools.count()


@functools.cache
def server():
    started = tap.Throwaway("virtual_clock", "fsync=off", "jit=off", "allow_system_table_mods=on", f"max_connections={SLOTS + 3}",
                            f"sim.now={START}", f"sim.started={START}", "sim.slept=0", "sim.pid=0", "sim.sessions=[]")
    Session(dsn_of(started)).rows(JOBS)
    return started


class Database(Session):
    def __init__(self, options):
        name = f"clock_{next(numbers)}"
        Session(dsn_of(server())).rows(f"CREATE DATABASE {name}")
        options += () if "--fail" in options else FAIL
        self.dsn = dsn_of(server(), database=name)
        super().__init__(self.dsn)
        self.rows(TERMINATE)
        for signature, (result, body) in STUBS.items():
            function = signature.partition("(")[0]
            self.rows(f"ALTER FUNCTION pg_catalog.{function} RENAME TO real_{function};"
                      f"CREATE FUNCTION pg_catalog.{signature} RETURNS {result} LANGUAGE sql AS $$SELECT {body}$$")
        self.rows(f"{ACTIVITY}; {JOBS}; LISTEN ql3_incarnation; LISTEN terminated")
        command = ("setup",) if "--no-watcher" in options else ("attach", "--install-only")
        self.rows(subprocess.check_output([PROGRAM, "--log-level", "error", *command, *TABLE, *options, "--dry-run",
                                           "--dsn", dsn_of(server())], env=ENVIRONMENT, text=True))
        self.rows(f"PREPARE listed AS SELECT to_jsonb(job) FROM {HOME}_source AS job ORDER BY id")
        tables = self.rows("SELECT oid::regclass::text FROM pg_class WHERE relkind = 'r' AND relnamespace = 'ql3_queue_jobs'::regnamespace")
        self.tables = ["jobs", *(table for (table,) in tables if not self.rows(f"TABLE {table}"))]
        self.reset = "".join(f"DELETE FROM {table};" for table in self.tables)
        if "--no-watcher" in options:
            self.reset += f"DELETE FROM ql3_watch_public.ql3_watch_holds; DELETE FROM {HOME}_recovery; INSERT INTO {HOME}_recovery VALUES ('jobs')"

    def clear(self):
        self.rows(f"SET sim.now = {START}; {self.reset}")
        self.connection.notifies.clear()


database_with = functools.cache(Database)
