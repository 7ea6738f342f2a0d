"""--then and --then-failed change the application's own row in the transaction of the recovery."""

import json

from release import build_cli
from suite import PROGRAM, in_old_releases, needs_cli, needs_failed_state, only, scenario, until
from tap import DEADLINE

from scenarios import pools, presumption, spread


def statement(site):
    site.sql("CREATE TABLE resets (job_id text, note text)")
    key = "ROW(job.task_name, job.task_instance)" if site.kind == "db_scheduler" else "job.id"
    return f"INSERT INTO resets VALUES ({key}::text, '$$ 100% ql3_home.x @table@')"


def resets(site):
    return [job for (job,) in site.sql("SELECT job_id FROM resets WHERE note = '$$ 100% ql3_home.x @table@'")]


@scenario(ci=["pg_boss", "solid_queue"], no_watcher=True)
def statement_shares_the_transaction(site):
    site.supervise(attach=("--then", statement(site)))
    site.hold("survivor", "kept")
    site.sql("ALTER TABLE resets ADD CONSTRAINT is_closed CHECK (false)")
    site.hold("victim", "lost").kill()
    site.ok(until(lambda: "is_closed" in site.ql3("doctor", codes=None), "the error"), "doctor gives the error of a failing statement")
    site.same(site.state("lost"), "running", "and the requeue is undone")
    site.sql("ALTER TABLE resets DROP CONSTRAINT is_closed")
    site.await_state("lost", "waiting")
    site.same((resets(site), site.starts("kept")), ([site.ids["lost"]], ["survivor"]), "it runs once, with the row of the requeued job")


@scenario(only("no_watcher", because="the limit is a wrapper's"), no_watcher=True, ci=["river"])
def slow_statement_is_reported(site):
    site.sql("CREATE TABLE naps (seconds int); INSERT INTO naps VALUES (6)")
    site.supervise(attach=("--then", "SELECT pg_sleep(seconds) FROM naps"))
    site.hold("survivor", "kept")
    site.hold("victim", "lost").kill()
    # The victim's wrapper makes the first try, and exits before its result.
    line = until(lambda: next((each for process in site.processes for each in process.output().splitlines() if "cannot recover" in each), None),
                 "a wrapper's log")
    for place, text in ("the log", line), ("doctor", site.ql3("doctor", codes=(1,))):
        site.has(text, "allows 4s for a requeue, including --then", f"{place} names the option and the limit")
    site.same(site.state("lost"), "running", "the requeue is undone")
    until(lambda: site.start(PROGRAM, "requeue", site.kind, site.ids["lost"], "--reason", "slow", "--yes").wait(DEADLINE) == 0, "the advised requeue")
    site.same((site.state("lost"), site.starts("kept")), ("waiting", ["survivor"]), "the advised command requeues it, and no other job")


@scenario(only("no_watcher", because="it tests the setup"), needs_failed_state, no_watcher=True, extended=True)
def setup_checks_the_statement(site):
    site.supervise()
    then = statement(site)
    for wrong, cause in (("SELECT job.no_such_column", "no_such_column"), ("DELETE FROM no_such_table", "no_such_table"),
                         ("UPDATE resets SET", "syntax"), ("DROP TABLE resets", "must begin"), ("SELECT 1; SELECT 2", "--then")):
        setup = site.start(PROGRAM, "setup", "--yes", "--then", wrong)
        site.ok(setup.wait(DEADLINE) != 0 and cause in setup.output(), f"it rejects {wrong}", setup.output())
    site.set_up("--then", then)
    site.set_up("--max-deaths", "2")
    site.hold("first", "poison").kill()
    site.await_state("poison", "waiting")
    site.hold("second", "poison").kill()
    site.await_state("poison", "failed")
    site.same(resets(site), [site.ids["poison"]], "a later setup keeps it, and it follows a requeue but not a failure")
    if not site.source.is_table:
        site.set_up("--on-death", "fail")
        site.hold("third", "single").kill()
        site.await_state("single", "failed")
        site.same(resets(site)[1:], [site.ids["single"]], "unless the queue never requeues")


@scenario(ci=["oban_no_trigger"], no_watcher=True)
def statement_follows_a_presumption(site):
    site.supervise(attach=("--then", statement(site)))
    presumption.hold(site, "witness", "kept")
    presumption.hold(site, "victim", "lost", host=presumption.ELSEWHERE).vanish()
    site.await_state("lost", "waiting")
    site.same(resets(site), [site.ids["lost"]], "it runs for the presumed worker's job alone")


@scenario(only("solid_queue", because="no other library names the process of a job"), no_watcher=True)
def statement_follows_a_dead_child(site):
    site.supervise(attach=("--then", statement(site) + " UNION ALL SELECT job.arguments, 'of solid_queue_jobs'"))
    site.add("lost", "kept")
    pool = pools.start_pool(site, 2)
    pools.kill_children(site, pool, pools.pid_of(site, "lost"))
    until(lambda: len(site.starts("lost")) == 2, "the job to run again")
    site.same(site.sql("SELECT job_id FROM resets"), [(site.ids["lost"],), ("lost",)], "it runs for that child's job alone")


@scenario(needs_failed_state, ci=["procrastinate"], no_watcher=True)
def statement_follows_a_failure(site):
    then = statement(site)
    site.sql("CREATE TABLE failures (job_id text CONSTRAINT is_closed CHECK (false), resets bigint)")
    site.supervise(attach=("--then", then, "--then-failed", "INSERT INTO failures SELECT job.id::text, count(*) FROM resets", "--max-deaths", "2"))
    spread.control_delays(site, "0", "0")
    site.hold("survivor", "kept")
    spread.die_once(site, "poison")
    site.hold("second", "poison").kill()
    until(lambda: "is_closed" in site.ql3("doctor", codes=None), "the error")
    site.same(site.state("poison"), "running", "an error of the statement undoes the failure")
    site.sql("ALTER TABLE failures DROP CONSTRAINT is_closed")
    site.await_state("poison", "failed")
    site.same(site.sql("TABLE failures"), [(site.ids["poison"], 1)], "--then follows the requeue, and --then-failed the failure")

    site.attach(*(("--requeue", "") if site.source.is_table else ("--on-death", "fail")))
    site.hold("third", "single").kill()
    site.await_state("single", "failed")
    site.same(site.sql("TABLE failures")[1:], [(site.ids["single"], 2)], "where the queue never requeues, both run, and --then first")
    site.same(site.starts("kept"), ["survivor"], "the live job is left alone")


@scenario(only("river", "river_no_trigger", because="no other preset cancels a job"), no_watcher=True, extended=True)
def statement_follows_a_cancellation(site):
    site.supervise(attach=("--then-failed", statement(site) + " UNION ALL SELECT job.state::text, ''"))
    victim = site.hold("victim", "lost")
    site.sql("UPDATE river_job SET metadata = jsonb_build_object('cancel_attempted_at', now())")
    victim.kill()
    site.await_state("lost", "failed")
    site.same(site.sql("SELECT job_id FROM resets"), [(site.ids["lost"],), ("cancelled",)], "it gets the cancelled row")


@scenario(only("pgqueuer", because="no other preset has a statement of its own"), no_watcher=True, extended=True)
def preset_keeps_its_notification(site):
    site.supervise(attach=("--then", statement(site), "--then-failed", "SELECT 1"))
    victim = site.hold("victim", "lost")
    site.sql("LISTEN ch_pgqueuer")
    victim.kill()
    site.await_state("lost", "waiting")
    site.same(resets(site), [site.ids["lost"]], "the statement runs")
    site.ok(until(lambda: site.sql("SELECT 1") and site.db.connection.notifies, "the notification"), "and idle workers are woken")


@scenario(only("pgqueuer", because="no other preset writes a log of its library"), no_watcher=True, extended=True)
def failure_is_logged_with_a_composite_key(site):
    site.sql("ALTER TABLE pgqueuer DROP CONSTRAINT pgqueuer_pkey, ADD PRIMARY KEY (entrypoint, id)")
    site.supervise(attach=("--max-deaths", "1"))
    site.hold("survivor", "kept")
    site.hold("victim", "lost").kill()
    site.await_state("lost", "failed")
    site.same(site.sql("SELECT job_id::text FROM pgqueuer_log WHERE status = 'failed'"), [(site.ids["lost"],)], "only that job is logged")
    site.same(site.state("kept"), "running", "and the other keeps running")


@scenario(only("pgqueuer", because="no other preset writes a log of its library"), no_watcher=True, extended=True)
def failure_is_logged_before_the_statement(site):
    site.supervise(attach=("--max-deaths", "1", "--then-failed", "DELETE FROM pgqueuer WHERE id = job.id"))
    site.hold("survivor", "kept")
    site.hold("victim", "lost").kill()
    until(lambda: not site.sql("SELECT 1 FROM pgqueuer WHERE id = %(id)s", id=site.ids["lost"]), "the statement to delete the job")
    site.same(site.sql("SELECT job_id::text FROM pgqueuer_log WHERE status = 'failed'"), [(site.ids["lost"],)], "the log has the failure")
    site.same(site.state("kept"), "running", "and the other job keeps running")
    del site.ids["lost"]  # the comparison with the truth would take it for finished


def statement_findings(site, **environment):
    doctor = site.start(PROGRAM, "--log-level", "error", "doctor", "--json", **environment)
    doctor.wait(DEADLINE)
    return [(each["check"], each["level"]) for each in json.loads(doctor.output())["findings"] if each["check"].startswith("statement_")]


@scenario(ci=["oban"], no_watcher=True)
def broken_statement_is_found_early(site):
    role = f"ALTER ROLE app IN DATABASE {site.database}"
    site.sql(f"CREATE SCHEMA shop CREATE TABLE reports (status text, error text); {role} SET search_path = public, shop")
    site.supervise(attach=("--then", "UPDATE reports SET status = 'pending'", "--then-failed", "UPDATE shop.reports SET error = 'died'"))
    site.same(statement_findings(site), [], "both statements work")

    site.admin.rows("BEGIN; LOCK shop.reports IN SHARE MODE")
    site.same(statement_findings(site), [("statement_unchecked", "warn")] * 2, "a lock fails no check")
    site.has(site.ql3("setup", "--yes", "--then-failed", "UPDATE shop.reports SET error = 'lost'"), "was not checked", "and no setup")
    site.admin.rows("ALTER TABLE shop.reports RENAME error TO cause; COMMIT")
    broken = [("statement_broken", "fail")]
    site.same(statement_findings(site), broken, "doctor fails after a renamed column")
    for words in ("setup",), ("setup", "--max-deaths", "7"), ("attach", *site.source.attach_options):
        site.has(site.ql3(*words, "--yes", codes=(1,)), "--then-failed would keep", f"so does ql3 {words[0]}")
    site.same(site.db.value(f"SELECT {site.own('max_deaths')}()"), 7, "but only after its changes")
    site.ql3("setup", "--yes", "--then-failed", "")

    site.sql("ALTER SCHEMA shop RENAME TO store")
    site.sql(f"{role} RESET search_path")
    site.same(statement_findings(site), broken, "a lost schema is found")
    site.has(site.ql3("setup", "--yes", PGOPTIONS="-csearch_path=store"), "lacks the search path", "a path in PGOPTIONS fails no setup")
    dsn = site.environment["QL3_DSN"] + " options=-csearch_path=store"
    site.same(statement_findings(site, QL3_DSN=dsn), [("statement_path", "warn")], "a path that the wrappers may share is a warning")
    site.ql3("setup", "--yes", "--then", "UPDATE store.reports SET status = 'pending'")
    site.same(statement_findings(site), [], "the remedy works")
    site.sql("ALTER TABLE store.reports ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY; CREATE POLICY open ON store.reports USING (true)")
    site.same(statement_findings(site), [] if site.mode == "supervise" else broken, "only the extension can apply a policy")
    site.sql("ALTER TABLE store.reports DISABLE ROW LEVEL SECURITY")


@scenario(needs_cli("1dddebd2"), in_old_releases, only("no_watcher", because="it tests the setup"), no_watcher=True, extended=True)
def broken_statement_allows_the_upgrade(site):
    site.execute(build_cli("1dddebd2"), "setup", "--yes", *site.source.watch_options, "--then", statement(site))
    site.sql("ALTER TABLE resets RENAME TO former")
    site.has(site.ql3("setup", "--yes", codes=(1,)), '"resets" does not exist', "the setup fails")
    site.ok(site.db.value(f"SELECT {site.own('settings')}() -> 'revision'") > 8, "but has upgraded the preset")


@scenario(only("no_watcher", because="it tests the setup"), ci=["pg_boss"], no_watcher=True)
def trigger_needs_a_workers_path(site):
    site.ok("every requeue" not in site.ql3("setup", "--yes", *site.source.watch_options), "the queue's own triggers cause no warning")
    site.sql("""CREATE SCHEMA shop CREATE TABLE log (job text) CREATE TABLE job () CREATE TABLE "Odd name" () CREATE SEQUENCE numbers
                  CREATE TABLE shadowed () CREATE TABLE shop () CREATE TABLE format ();
                CREATE TABLE shadowed (); CREATE TYPE shop.mood AS ENUM ('sad'); CREATE FUNCTION shop.helper() RETURNS int LANGUAGE sql AS 'SELECT 1';
                CREATE FUNCTION shop.indirect() RETURNS void LANGUAGE plpgsql AS 'BEGIN DELETE FROM job; END'""")
    bodies = {"bad_table": "INSERT INTO log (job) VALUES (1)", "bad_quoted": 'PERFORM FROM shop.log, "Odd name"', "bad_call": "PERFORM helper ()",
              "bad_sequence": "PERFORM nextval('numbers')", "bad_type": "PERFORM 'sad'::mood", "bad_callee": "PERFORM shop.indirect()",
              "good_qualified": "INSERT INTO shop.log (job) VALUES (json_build_object('job', format('a')))",
              "good_shadowed": "DELETE FROM shadowed -- and not from job\n"}
    for name, body in bodies.items():
        site.sql(f"""CREATE FUNCTION shop.{name}() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN {body}; RETURN NULL; END $$;
                     CREATE TRIGGER {name} AFTER UPDATE ON {site.source.table} FOR EACH ROW EXECUTE FUNCTION shop.{name}()""")
    said = site.ql3("setup", "--yes")
    site.same([name for name in bodies if name in said], [name for name in bodies if name.startswith("bad")], "the setup names each endangered trigger")
