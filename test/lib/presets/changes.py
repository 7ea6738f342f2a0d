"""Changes that migrations, tools and administrators make to a database with a preset.

Each takes a Site and runs as a superuser. A harmless change leaves jobs protected. After a damaging one, fetches must
succeed, ql3 must report the kind as unreadable, and attaching again must repair it.
"""

from presets.queues import GRAPHILE, OBAN, PG_BOSS, PROCRASTINATE, RIVER, SOLID_QUEUE
from presets.site import ask, numbers, quoted

# A column that the preset reads with two types that it may have.
RETYPED = {GRAPHILE: ("locked_by", "varchar(200)", "text"), OBAN: ("attempt", "bigint", "integer"),
           PG_BOSS: ("retry_count", "bigint", "integer"), PROCRASTINATE: ("attempts", "bigint", "integer"),
           RIVER: ("attempted_by", "varchar[]", "text[]"), SOLID_QUEUE: ("created_at", "timestamptz(6)", "timestamp(6)")}
STATE_COLUMN = {OBAN: "state", PG_BOSS: "state", PROCRASTINATE: "status", RIVER: "state"}


def table(site):
    return f"{quoted(site.schema)}.{site.queue.table}"


def run(site, statement):
    return ask(site.admin, statement)


def add_column(site):
    run(site, f"ALTER TABLE {table(site)} ADD extra_{next(numbers)} integer DEFAULT 1")


def retype_column(site):
    column, first, second = RETYPED[site.queue]
    for (view,) in run(site, "SELECT oid::regclass FROM pg_class WHERE relname = 'jobs' AND relkind = 'v'"):
        run(site, f"DROP VIEW {view}")  # graphile-worker's own
    present = run(site, f"SELECT atttypid = '{first}'::regtype"
                        f"  FROM pg_attribute WHERE attrelid = $${table(site)}$$::regclass AND attname = '{column}'")[0][0]
    run(site, f"ALTER TABLE {table(site)} ALTER {column} TYPE {second if present else first}")


def rewrite_table(site):
    run(site, f"VACUUM FULL {table(site)}")


def drop_aliases(site):
    """As drizzle-kit and Atlas do with what they do not know."""
    schema = quoted(site.schema)
    run(site, f"DROP VIEW IF EXISTS {schema}.{site.queue.view}; DROP FUNCTION IF EXISTS {schema}.{site.queue.transition}")


def drop_index(site):
    for (index,) in run(site, f"""SELECT indexrelid::regclass FROM pg_index JOIN pg_class ON oid = indexrelid
                                   WHERE indrelid = $${table(site)}$$::regclass AND starts_with(relname, 'ql3_')"""):
        run(site, f"DROP INDEX {index}")


def drop_trigger(site):
    run(site, f"DROP TRIGGER IF EXISTS ql3_taken ON {table(site)}")


def disable_trigger(site):
    """On one partition, if there are any."""
    ((leaf,),) = run(site, f"SELECT coalesce((SELECT relid FROM pg_partition_tree($${table(site)}$$) WHERE isleaf LIMIT 1),"
                           f" $${table(site)}$$)")
    run(site, f"ALTER TABLE {leaf} DISABLE TRIGGER ql3_taken")


def drop_records(site):
    run(site, f"DROP TABLE {site.home}.{site.queue.records} CASCADE")


def drop_leases(site):
    run(site, f"DROP TABLE {site.home}.ql3_{site.queue.kind}_incarnations CASCADE")


def drop_lease_function(site):
    run(site, f"DROP FUNCTION {site.home}.ql3_{site.queue.kind}_incarnation_renew")


def drop_own_schema(site):
    run(site, f"DROP SCHEMA {site.home} CASCADE")


def rename_own_schema(site):
    run(site, f"ALTER SCHEMA {site.home} RENAME TO renamed_{next(numbers)}")


def revoke_records(site):
    run(site, f"REVOKE INSERT ON {site.home}.{site.queue.records} FROM {site.owner}")


def rename_schema(site):
    site.move_to(f"renamed_{next(numbers)}")


def move_tables(site):
    """The queue's own objects go to a new schema, and ql3's stay behind."""
    target = f"moved_{next(numbers)}"
    run(site, f"CREATE SCHEMA {target} AUTHORIZATION {site.owner}")
    for (statement,) in run(site, f"""
            WITH here AS (SELECT oid FROM pg_namespace WHERE nspname = '{site.schema}')
            SELECT 'ALTER TABLE ' || oid::regclass FROM pg_class
             WHERE relnamespace = (TABLE here) AND relkind IN ('r', 'p') AND relname !~ '^ql3'
            UNION ALL SELECT 'ALTER FUNCTION ' || oid::regprocedure FROM pg_proc
             WHERE pronamespace = (TABLE here) AND proname ~ '^procrastinate'
            UNION ALL SELECT 'ALTER TYPE ' || oid::regtype FROM pg_type WHERE typnamespace = (TABLE here) AND typtype = 'e'"""):
        run(site, f"{statement} SET SCHEMA {target}")
    site.use(target)


def replace_table(site):
    """A new table takes over the name and the rows, as when a table is partitioned."""
    old = f"replaced_{next(numbers)}"
    run(site, f"""
        SET LOCAL ROLE {site.owner}; SET LOCAL search_path = {quoted(site.schema)};
        ALTER TABLE {site.queue.table} RENAME TO {old};
        CREATE TABLE {site.queue.table} (LIKE {old} INCLUDING ALL EXCLUDING INDEXES, PRIMARY KEY (id));
        DO $$ BEGIN EXECUTE (
          SELECT format('INSERT INTO {site.queue.table} (%1$s) OVERRIDING SYSTEM VALUE SELECT %1$s FROM {old}',
                        string_agg(quote_ident(attname), ', '))
            FROM pg_attribute WHERE attrelid = '{old}'::regclass AND attnum > 0 AND NOT attisdropped AND attgenerated = '');
        END $$;
        DO $$ DECLARE statement text; BEGIN
          FOR statement IN SELECT format('ALTER TABLE %s DROP CONSTRAINT %I', conrelid::regclass, conname)
                             FROM pg_constraint WHERE confrelid = '{old}'::regclass AND conparentid = 0
                           UNION ALL
                           SELECT format('ALTER TABLE {site.queue.table} ALTER id RESTART WITH %s', 1000 * {next(numbers)})
                             FROM pg_attribute WHERE attrelid = '{old}'::regclass AND attname = 'id' AND attidentity <> ''
          LOOP EXECUTE statement; END LOOP;
        END $$""")


def change_owner(site):
    """Of tables, views and the queue's schema. ALTER TABLE loops like this one leave functions out."""
    role = f"owner_{site.database}_{next(numbers)}"
    run(site, f"CREATE ROLE {role} LOGIN; GRANT {role} TO app; ALTER SCHEMA {quoted(site.schema)} OWNER TO {role};"
              f"SELECT ql3.ql3_grant('{role}', 'operator')")
    for (relation,) in run(site, f"SELECT oid::regclass FROM pg_class WHERE relkind IN ('r', 'p', 'v') AND relowner = '{site.owner}'::regrole"):
        run(site, f"ALTER TABLE {relation} OWNER TO {role}")
    site.owner = role


HARMLESS = (add_column, retype_column, rewrite_table, drop_aliases, drop_index)
DAMAGING = (drop_trigger, disable_trigger, drop_records, drop_leases, drop_lease_function, drop_own_schema, rename_own_schema,
            revoke_records, rename_schema, move_tables, replace_table, change_owner)
