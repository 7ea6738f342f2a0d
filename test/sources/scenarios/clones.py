"""A tenant's schema that was cloned with pg_dump has the triggers of the original."""

import re

from suite import needs_trigger, only, scenario

# It turns the copy of a running job into a waiting one, so that the reverse change is a take.
UNTAKEN = {"procrastinate": "status = 'todo'", "pg_boss": "state = 'created'", "river": "state = 'available'", "oban": "state = 'available'"}


def clone(site):
    """Returns the name of the cloned job table."""
    [(schema, table)] = site.db.rows("SELECT relnamespace::regnamespace::text, relname FROM pg_class WHERE oid = %s::regclass", site.source.table)
    script = site.folder / "clone.sql"
    site.execute(f"{site.server.programs}/pg_dump", "--schema", schema, "--file", script)
    script.write_text("CREATE SCHEMA acme;\n" + re.sub(rf"\b{schema}\.", "acme.", script.read_text()))
    site.execute(f"{site.server.programs}/psql", "-Xq", "--file", script)
    return f"acme.{table}"


@scenario(needs_trigger, no_watcher=True, ci=("procrastinate",))
def clone_changes_no_record(site):
    site.supervise()
    site.hold("survivor", "kept")
    victim = site.hold("victim", "lost")
    table, before = clone(site), site.listed("kept", "incarnation")
    tenant = site.connect(application_name=site.incarnation(victim, "left(id, 20)"))
    tenant.rows("SET search_path = acme")
    change = UNTAKEN.get(site.kind, "")
    column = change.partition(" ")[0] or site.db.value("SELECT attname FROM pg_attribute WHERE attrelid = %s::regclass AND attnum = 2", table)
    running = tenant.value(f"SELECT {column}::text FROM {table} WHERE id::text = %s", site.ids["kept"]) if change else None
    take = f"UPDATE {table} SET {change}; UPDATE {table} SET {column} = '{running}'" if change else f"UPDATE {table} SET {column} = {column}"
    for statement in take, f"DELETE FROM {table}", f"TRUNCATE {table} CASCADE":
        tenant.rows(statement)
        site.same(site.listed("kept", "incarnation"), before, f"the job keeps its worker after the clone's {statement.split()[0]}")
    tenant.connection.close()

    site.ql3("setup", "--yes", "--schema", "acme", "--kind", "acme", *site.source.attach_options)
    site.ql3("detach", "acme", "--yes")
    site.db.rows("DROP SCHEMA acme CASCADE")
    victim.kill()
    site.await_state("lost", "waiting")
    site.same(site.state("kept"), "running", "the clone can be set up, and only the dead worker's job is requeued")


@scenario(needs_trigger, no_watcher=True, ci=("tasks",))
def copy_beside_the_table_changes_no_record(site):
    site.supervise()
    site.hold("survivor", "kept")
    victim = site.hold("victim", "lost")
    table, before = site.source.table, site.listed("kept", "incarnation")
    site.db.rows(f"CREATE TABLE {table}_copy AS TABLE {table}")
    for (trigger,) in site.db.rows("SELECT pg_get_triggerdef(oid) FROM pg_trigger WHERE tgrelid = %s::regclass AND tgname ~ '^ql3_'", table):
        site.db.rows(re.sub(r" ON (\S+)", r" ON \1_copy", trigger, count=1))
    writer = site.connect(application_name=site.incarnation(victim, "left(id, 20)"))
    column = site.db.value("SELECT attname FROM pg_attribute WHERE attrelid = %s::regclass AND attnum = 2", table)
    for statement in "INSERT INTO {0}_copy TABLE {0}", "UPDATE {0}_copy SET {1} = {1}", "DELETE FROM {0}_copy", "TRUNCATE {0}_copy":
        writer.rows(statement.format(table, column))
        site.same(site.listed("kept", "incarnation"), before, f"the job keeps its worker after the copy's {statement.split()[0]}")
    writer.connection.close()
    site.db.rows(f"DROP TABLE {table}_copy")
    victim.kill()
    site.await_state("lost", "waiting")
    site.same(site.state("kept"), "running", "only the dead worker's job is requeued")


@scenario(only("pg_boss", "oban", "laravel", "tasks", because="the test cannot partition the other tables"), no_watcher=True, ci=("pg_boss",))
def detached_partition_changes_no_record(site):
    table = site.source.table
    if site.kind == "pg_boss":
        site.db.rows(f"CREATE TABLE {table}_old PARTITION OF {table} FOR VALUES IN ('old')")
    else:
        site.db.rows(f"""ALTER TABLE {table} RENAME TO {table}_new;
                         CREATE TABLE {table} (LIKE {table}_new INCLUDING ALL) PARTITION BY RANGE (id);
                         ALTER TABLE {table} ATTACH PARTITION {table}_new DEFAULT;
                         CREATE TABLE {table}_old PARTITION OF {table} FOR VALUES FROM (MINVALUE) TO (0)""")
    site.supervise(attach=("--max-deaths", "5"))
    site.hold("survivor", "kept")
    victim = site.hold("victim", "lost")
    before = site.listed("kept", "incarnation, incarnation_state")
    writer = site.connect(application_name=site.incarnation(victim, "left(id, 20)"))
    writer.rows("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1")

    trigger = site.db.value("SELECT pg_get_triggerdef(oid) FROM pg_trigger WHERE tgrelid = %s::regclass AND tgname = 'ql3_taken'", f"{table}_old")
    site.db.rows(f"ALTER TABLE {table} DETACH PARTITION {table}_old; {trigger}")
    writer.rows(f"INSERT INTO {table}_old SELECT * FROM {table} WHERE id::text = %s", site.ids["kept"])
    if change := UNTAKEN.get(site.kind):
        running = writer.value(f"SELECT state::text FROM {table}_old")
        writer.rows(f"UPDATE {table}_old SET {change}; UPDATE {table}_old SET state = '{running}'")
    writer.rows(f"UPDATE {table}_old SET id = id; COMMIT")
    writer.connection.close()
    site.same(site.listed("kept", "incarnation, incarnation_state"), before, "a snapshot from before the detach changes no job's worker")

    site.db.rows(f"DROP TABLE {table}_old")
    victim.kill()
    site.await_state("lost", "waiting")
    site.same(site.state("kept"), "running", "only the dead worker's job is requeued")
