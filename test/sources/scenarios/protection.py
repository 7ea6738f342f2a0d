"""Ordinary events must not end a queue's protection, nor lend its owner's privileges."""

import re

from release import build_cli, lacks_cli, listed_commits
from suite import PROGRAM, needs_cli, only, scenario, until
from suite.sessions import SessionWorker
from tap import DEADLINE

from scenarios.wrappers import alone, by_wrappers, findings, in_a_table, lose, on_requeue


def add_stranger(site):
    role = f"stranger_{site.database}"
    site.admin.rows(f"CREATE ROLE {role} LOGIN; GRANT CREATE ON SCHEMA public TO {role}")
    return site.connect(role)


@scenario(alone, in_a_table, no_watcher=True)
def take_during_a_recovery(site):
    site.set_up()
    site.add("retried")
    healthy = SessionWorker(site)
    healthy.take("retried")
    healthy.write("retried", "status = 'queued'")
    lose(site, "lost")
    with_gate = "WHILE NOT pg_try_advisory_xact_lock(1) LOOP PERFORM pg_sleep(0.05); END LOOP"
    on_requeue(site, with_gate)
    site.db.rows("SELECT pg_advisory_lock(1)")
    site.stand_by()
    until(lambda: site.admin.value("SELECT count(*) FROM pg_stat_activity WHERE datname = current_database() AND wait_event = 'PgSleep'"),
          "the recovery")
    healthy.take("retried")
    site.db.rows("SELECT pg_advisory_unlock(1)")
    site.await_state("lost", "waiting")
    site.same(site.listed("retried", "incarnation_state"), ("running",), "the take is recorded")
    healthy.die()
    site.await_state("retried", "waiting")


@scenario(alone, only("tasks", "tasks_no_trigger", because="a library has an index for its running jobs"), no_watcher=True)
def large_table(site):
    site.db.rows("ALTER TABLE tasks SET (fillfactor = 10);"
                 "INSERT INTO tasks (name, status) SELECT repeat('x', 500), 'done' FROM generate_series(1, 2500); ANALYZE tasks")
    site.set_up()
    site.outcome.supervisors.clear()
    if not site.source.has_trigger:
        statement = findings(site, "warn")["table_scanned"]["fix"].removeprefix("run: ")
        site.has(site.ql3("setup"), statement, "doctor and the setup advise an index")
        site.db.rows(statement)
        site.ok("table_scanned" not in findings(site, "warn"), "which avoids the scan")
        return
    site.add("unrecorded")
    worker = SessionWorker(site)
    site.admin.rows(f"BEGIN; LOCK {site.own('attempts')}")
    worker.take("unrecorded")
    site.admin.rows("COMMIT")
    site.has(findings(site)["take_unrecorded"]["text"], f"job {site.ids['unrecorded']}", "doctor names a job whose take was not recorded")
    worker.finish("unrecorded")
    site.ok("take_unrecorded" not in findings(site), "until it has ended")


@scenario(alone, in_a_table, no_watcher=True)
def watcher_is_removed(site):
    site.set_up()
    watcher = site.start(PROGRAM, "watch", "--take-over")
    until(lambda: site.db.value("SELECT count(*) FROM ql3_watch_public.ql3_watch_reports WHERE kind = 'tasks'"), "the watcher's report")
    site.has(site.ql3("setup", "--yes", "--no-watcher", codes=(3,)), "a watcher is running", "the setup fails while the watcher reports")
    watcher.terminate()
    watcher.wait(DEADLINE)
    site.has(site.ql3("setup", "--yes"), "its watcher is not running", "the setup says that the watcher is absent")
    site.has(findings(site)["no_watcher"]["fix"], f"ql3 setup --kind {site.kind} --no-watcher", "and doctor offers the wrappers")
    site.ql3("setup", "--yes", "--max-deaths", "7")
    site.ok(not by_wrappers(site), "a change of options keeps the party")
    site.ql3("setup", "--yes", "--no-watcher")
    site.ok(by_wrappers(site), "--no-watcher then succeeds")


@scenario(alone, ci=["tasks", "oban"], no_watcher=True)
def schema_is_dropped(site):
    site.set_up()
    drop = f"DROP SCHEMA ql3_queue_{site.kind} CASCADE"
    site.db.rows(drop)
    if site.kind == "tasks":
        site.has(site.ql3("setup", "--yes", codes=(1,)), "--kind tasks --table", "a setup that lacks the table's options fails")
    # A library's alias function keeps its options. A preset of --table has none.
    remedy = ("--kind", site.kind, "--preset", site.source.preset) if site.source.is_table and site.kind != "tasks" else ()
    if remedy:
        site.has(site.ql3("setup", "--yes", codes=(3,)), " ".join(remedy), "a setup that lacks the preset's options asks for them")
    reports = site.db.value("SELECT oid::regclass::text FROM pg_class WHERE relname = 'ql3_watch_reports'")
    site.db.rows(f"INSERT INTO {reports} VALUES (%s, 'w', now() + '1 hour', false, NULL, NULL, 0)", site.kind)
    site.set_up(*remedy)
    site.ok(not by_wrappers(site), "a repair leaves the queue to a watcher that reports")
    site.db.rows(f"{drop}; TRUNCATE {reports}")
    site.set_up(*remedy)
    site.stand_by()
    site.hold("victim", "lost").kill()
    site.await_state("lost", "waiting")


@scenario(ci=["graphile_worker", "oban", "pg_boss", "solid_queue"], no_watcher=True)
def application_has_a_trigger(site):
    site.db.rows(f"""
        CREATE SCHEMA "App's" CREATE TABLE job_log (change text);
        ALTER ROLE app IN DATABASE {site.database} SET search_path = public, "App's";
        CREATE FUNCTION log_job() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN INSERT INTO job_log VALUES (TG_OP); RETURN NULL; END $$;
        CREATE TRIGGER log_job AFTER UPDATE OR DELETE ON {site.source.table} FOR EACH ROW
          WHEN (current_setting('application_name') ^@ 'ql3 ') EXECUTE FUNCTION log_job()""")
    site.supervise()
    site.hold("victim", "lost").kill()
    site.await_state("lost", "waiting")
    site.ok(site.db.value("""SELECT count(*) FROM "App's".job_log"""), "the trigger finds its table in a requeue")
    if not site.source.is_table:
        site.admin.rows(f"""CREATE ROLE other_{site.database}; GRANT CREATE ON SCHEMA "App's" TO other_{site.database}""")
        site.has(findings(site, "warn")["trigger_path"]["text"], "log_job", "doctor warns once that schema is shared")
        site.has(site.ql3("setup", "--yes"), "log_job", "and so does the setup")


@scenario(alone, ci=["tasks", "oban"], no_watcher=True)
def schema_is_shared(site):
    site.admin.rows(f"ALTER DATABASE {site.database} OWNER TO postgres; GRANT CREATE ON SCHEMA {site.source.table.rpartition('.')[0] or 'public'} TO app")
    site.set_up()  # It would refuse a schema that is shared already.
    site.admin.rows(f"GRANT CREATE ON SCHEMA {site.source.table.rpartition('.')[0] or 'public'} TO PUBLIC")
    stranger = add_stranger(site)
    victim = site.hold("victim", "lost")
    site.ql3("pause", site.kind, "--reason", "a move")
    if "." not in site.source.table:
        stranger.rows("CREATE FUNCTION ql3_watch_digest(ql3_watch_events) RETURNS bytea LANGUAGE plpgsql AS $$ BEGIN RAISE 'borrowed'; END $$")
    statements, command = re.search(r"run: (.*;) then run ql3 (.*),", findings(site)["shared_schema"]["fix"]).groups()
    site.admin.rows(statements)
    site.ql3(*command.split(), "--yes")
    site.same(list(findings(site)), ["paused"], "doctor's remedy moves all objects, with their rows")
    site.ql3("resume", site.kind, "--reason", "it is over")
    site.stand_by()
    victim.kill()
    site.await_state("lost", "waiting")


OVERLOADS = (("||", "text", "integer", "text"), ("=", "varchar", "varchar", "boolean"), ("->>", "json", "json", "text"))


@scenario(alone, only("django_tasks_db", "delayed_job", "laravel", "pgqueuer", because="only a declared option runs on the owner's whole path"),
          no_watcher=True)
def preset_calls_no_overload(site):
    # Up to 1.6.0, the stored options were not qualified. Most runs lack that release's CLI.
    site.execute(build_cli(listed_commits()[-1] if lacks_cli("1d5ed872") else "1d5ed872"), "setup", "--yes", *site.source.watch_options)
    stranger = add_stranger(site)
    stranger.rows("CREATE FUNCTION json_agg(record) RETURNS json LANGUAGE plpgsql AS $$ BEGIN RAISE 'borrowed'; END $$")
    site.set_up(*(("--on-death", "fail") if site.source.can_fail else ()))
    victim = site.hold("victim", "lost")
    for name, left, right, result in OVERLOADS:
        stranger.rows(f"""CREATE FUNCTION overload({left}, {right}) RETURNS {result} LANGUAGE plpgsql AS $$ BEGIN RAISE 'borrowed'; END $$;
                          CREATE OPERATOR {name} (LEFTARG = {left}, RIGHTARG = {right}, FUNCTION = overload)""")
    site.same([site.listed("lost", "job_kind"), findings(site)], [(site.source.job_type,), {}], "after an upgrade, no screen calls an overload")
    site.stand_by()
    victim.kill()
    until(lambda: not site.listed("lost", "id"), "the recovery")
    stranger.rows("DROP OWNED BY CURRENT_USER")
    site.same(site.state("lost"), "failed" if site.source.can_fail else "waiting", "nor does the transition")


@scenario(needs_cli("1d5ed872"), alone, in_a_table, no_watcher=True, extended=True)
def upgrade_activates_the_limit(site):
    released = build_cli("1d5ed872")  # the only release whose preset recovers without enforcing the limit
    site.execute(released, "setup", "--yes", *site.source.watch_options, "--max-runtime", "1s")
    worker = site.hold("old", "hung")
    site.ok("preset_outdated" in findings(site, "fail"), "doctor asks for the setup")
    site.has(site.ql3("setup", "--yes"), "had no effect without a watcher", "the upgrade says that it activates the limit")
    site.ok(worker.expect("has overrun --max-runtime"), "which the running wrapper then enforces")


@scenario(only("oban", because="the check reads only the trigger's text"), only("no_watcher", because="the check needs no supervisor"), no_watcher=True)
def trigger_only_seems_to_name_a_table(site):
    site.db.rows("CREATE SCHEMA boss CREATE TABLE job () CREATE TABLE warning ()")
    site.supervise()
    for statement, is_reported in (("RAISE WARNING 'taken from job'", False),
                                   ("PERFORM (WITH Job AS (SELECT 1 AS n) SELECT n FROM job)", False),
                                   ("PERFORM (WITH a AS (SELECT), job (n) AS MATERIALIZED (SELECT 1) SELECT n FROM job)", False),
                                   ("WITH job AS (SELECT) INSERT INTO job SELECT FROM job", True),
                                   ("PERFORM (WITH a AS (SELECT 1 FROM job AS j) TABLE a)", True)):
        site.db.rows(f"""CREATE FUNCTION note() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN {statement}; RETURN NULL; END $$;
                         CREATE TRIGGER note AFTER UPDATE ON oban_jobs FOR EACH ROW EXECUTE FUNCTION note()""")
        site.same("trigger_path" in findings(site, "warn"), is_reported, statement)
        site.db.rows("DROP FUNCTION note CASCADE")
