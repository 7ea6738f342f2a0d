"""ql3 setup alone selects a queue and changes its options, and the queue keeps its party."""

import json

from suite import only, scenario

MAILS = ("--table", "mails", "--running", "status = 'running'", "--requeue", "status = 'queued'")
BY_WRAPPERS = only("no_watcher", because="ql3 setup gives a new queue to the wrappers")


def settings(site, kind):
    return json.loads(site.db.value("SELECT obj_description(%s::regproc)", f"ql3_queue_{kind}.ql3_{kind}_requeue"))


def kinds_of_wrappers(site):
    return site.json("doctor", codes=(0, 1))["kinds_of_wrappers"]


@scenario(no_watcher=True, ci=("tasks",))
def kind_changes_one_queue(site):
    site.supervise()
    site.hold("survivor", "kept")
    victim = site.hold("victim", "lost")
    before = kinds_of_wrappers(site)
    site.db.rows("CREATE TABLE mails (id int PRIMARY KEY, status text)")
    site.ql3("setup", "--yes", *MAILS)
    [warning] = [line for line in site.ql3("setup", "--yes", "--max-deaths", "7").splitlines() if "add --kind" in line]
    site.ok(site.kind in warning and "mails" in warning, "an option that changes several queues names them", warning)
    site.ql3("setup", "--yes", "--kind", site.kind, "--max-deaths", "9", *["--type", "'changed'"] * site.source.is_table)
    site.same([settings(site, kind)["max_deaths"] for kind in (site.kind, "mails")], [9, 7], "--kind changes only its queue")
    if site.source.is_table:
        site.same(settings(site, site.kind)["job_table"]["options"]["type"], "'changed'", "also an option of its table")
    site.ql3("detach", "mails", "--yes")
    site.same(kinds_of_wrappers(site), before, "the queue keeps its party")
    victim.kill()
    site.await_state("lost", "waiting")
    site.same(site.starts("kept"), ["survivor"], "which recovers the dead worker's job, and no other")


@scenario(BY_WRAPPERS, only("oban", because="its tables can be copied to another schema"), no_watcher=True, extended=True)
def preset_and_schema_select_a_queue(site):
    for schema in '"Tenant B"', "tenant_c":
        site.db.rows(f"CREATE SCHEMA {schema}; SET search_path = {schema}; {site.source.schema}; RESET search_path")
    site.ql3("setup", "--yes", "--preset", "river", codes=(3,))
    site.ql3("setup", "--yes", "--schema", "nowhere", codes=(3,))
    site.ql3("setup", "--yes", "--preset", "oban", "--kind", "billing", codes=(2,))
    site.same(kinds_of_wrappers(site), [], "a selection that fits no queue, or gives one name to several, installs nothing")
    site.ql3("setup", "--yes", "--preset", "Oban", "--schema", "Tenant B", "--kind", "billing")
    site.set_up("--schema", "public")
    site.same(kinds_of_wrappers(site), ["billing", "oban"], "each command sets up one queue")
    site.stand_by()
    site.hold("victim", "lost").kill()
    site.await_state("lost", "waiting")
    site.ql3("setup", "--yes", "--preset", "oban")
    site.same(kinds_of_wrappers(site), ["billing", "oban", "oban_tenant_c"], "--preset alone covers every schema")


@scenario(BY_WRAPPERS, only("laravel", because="its table's name is a setting"), no_watcher=True, extended=True)
def preset_with_a_renamed_table(site):
    site.db.rows("ALTER TABLE jobs RENAME TO queued_work; CREATE VIEW jobs AS TABLE queued_work")
    site.has(site.ql3("setup", "--yes", "--preset", "laravel", codes=(3,)), "--table", "the setup asks for the table's name")
    site.set_up("--preset", "laravel", "--table", "queued_work")
    site.hold("survivor", "kept")
    site.hold("victim", "lost").kill()
    site.await_state("lost", "waiting")
    site.same(site.starts("kept"), ["survivor"], "one command lets the wrappers recover it")


@scenario(BY_WRAPPERS, only("tasks", because="the grants do not depend on the source"), no_watcher=True, extended=True)
def kind_admits_a_new_role(site):
    role = f"admitted_{site.database}"
    site.admin.rows(f"CREATE ROLE {role}; GRANT ALL ON tasks TO {role}; ALTER TABLE tasks ENABLE ROW LEVEL SECURITY")
    site.set_up()
    site.db.rows(f"CREATE POLICY workers ON tasks TO {role} USING (true)")
    admitted = []
    for consent in [], ["--yes"]:
        site.ql3("setup", "--kind", site.kind, *consent)
        admitted.append(site.db.value("SELECT has_schema_privilege(%s, 'ql3_queue_tasks', 'USAGE')", role))
    site.same(admitted, [False, True], "--kind installs an intact queue again, but only with consent")


@scenario(BY_WRAPPERS, only("tasks", because="the check does not depend on the source"), no_watcher=True)
def dropped_column_fails_no_deploy(site):
    site.set_up("--ignore-columns", "priority")
    site.db.rows("ALTER TABLE tasks DROP priority")
    site.has(site.ql3("setup", "--kind", site.kind, "--yes"), "--ignore-columns", "an option that recovery does not need is a warning")
