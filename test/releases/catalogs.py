"""The objects of the presets, as a comparison of an upgrade with a fresh setup sees them."""
from copied import JOBS, TABLE, numbers
from private_server import private_programs
from queue_database import QueueDatabase
from wrapped import SCRATCH, dsn_of

# The order of columns differs, because an upgrade appends them. Some definitions have the time of their setup.
CATALOG = r"""
WITH own AS (SELECT oid, relkind, relpersistence, reloptions FROM pg_class WHERE relname ~ '^ql3_' AND relname !~ '^ql3_watch_')
SELECT oid::regclass::text, concat_ws(' ', relkind, relpersistence, reloptions, pg_get_indexdef(oid), pg_get_viewdef(oid)) FROM own
UNION SELECT format('%s.%s', own.oid::regclass, attname),
             concat_ws(' ', format_type(atttypid, atttypmod), attcollation, attnotnull, attgenerated, attidentity, pg_get_expr(adbin, adrelid))
        FROM own JOIN pg_attribute ON attrelid = own.oid AND attnum > 0 AND NOT attisdropped
        LEFT JOIN pg_attrdef ON (adrelid, adnum) = (attrelid, attnum)
UNION SELECT conrelid::regclass::text, pg_get_constraintdef(oid) FROM pg_constraint WHERE conrelid IN (SELECT oid FROM own)
UNION SELECT tgrelid::regclass::text, regexp_replace(pg_get_triggerdef(oid), '\d{10}[.]\d+', '')
        FROM pg_trigger WHERE tgname ~ '^ql3_' AND tgrelid::regclass::text !~ '[.]ql3_watch_'
UNION SELECT oid::regprocedure::text, md5(regexp_replace(pg_get_functiondef(oid), '\d{4}-\d\d-\d\d[ T][\d:.+]+', '', 'g'))
        FROM pg_proc WHERE proname ~ '^ql3_' AND proname !~ '^ql3_watch_'"""
OWN_TABLES = f"{JOBS.replace('jobs', 'tasks')}; CREATE TABLE mails (id int PRIMARY KEY, status text, worker text, started_at timestamptz)"
TASKS = ("--table", "tasks", *TABLE[2:])
MAILS = ("--table", "mails", *TABLE[2:], "--worker", "worker", "--started", "started_at")


def table_setups(watch_help):
    """The options for each own table that a release can watch."""
    return [*[TASKS] * ("--running" in watch_help), *[MAILS] * ("--started" in watch_help)]


def database_with_queues(server):
    site = QueueDatabase(server, f"catalog_{next(numbers)}", template="queues")
    site.environment = {"QL3_DSN": dsn_of(server, "app", site.database), "QL3_STATE_DIR": SCRATCH / site.database,
                        "QL3_POSTGRES_BIN": private_programs(server.programs)}
    site.db = site.connect()
    site.db.rows(OWN_TABLES)
    return site


def fresh_catalog(server, tables):
    with database_with_queues(server) as site:
        for words in (), *tables:
            site.ql3("setup", "--yes", *words)
        return set(site.db.rows(CATALOG))
