"""Recovery by the wrappers alone. test/virtual_clock/wrappers.py has the rules about time."""

import json
import signal
import time

import psycopg2
from release import build_cli
from suite import PROGRAM, needs_cli, only, scenario, send, until
from suite.sessions import SessionWorker
from tap import DEADLINE

PRESUME = ("--presume-dead", "12s")
alone = only("no_watcher", because="a supervisor recovers the queue")
in_a_table = only("tasks", because="this rule does not depend on the source")


def findings(site, level="fail", **environment):
    report = site.json("doctor", codes=(0, 1), **environment)
    return {each["check"]: each for each in report["findings"] if each["level"] == level}


def history(site):
    return site.db.rows("SELECT id, supervisor FROM ql3_watch_public.ql3_watch_history ORDER BY entry")


def by_wrappers(site):
    return site.db.value(f"SELECT count(*) = 1 FROM {site.own('recovery')}")


def await_check(site):
    """Returns once a wrapper has checked the queue after the deaths so far."""
    until(lambda: not site.db.value(f"SELECT count(*) FROM {site.own('incarnations')}"
                                    " WHERE checked <> ARRAY[released_at, presumed_at, child_exited_at]"), "a check")


def await_renewals(site, wrapper, count=3):
    for _ in range(count):
        before = site.incarnation(wrapper, "renewed_at")
        until(lambda before=before: site.incarnation(wrapper, "renewed_at") > before, "a renewal")


def on_requeue(site, body):
    """Adds a trigger of the application, which runs when a task is requeued."""
    site.db.rows(f"""CREATE OR REPLACE FUNCTION on_requeue() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN {body}; RETURN NEW; END $$;
                     DROP TRIGGER IF EXISTS on_requeue ON tasks;
                     CREATE TRIGGER on_requeue BEFORE UPDATE ON tasks FOR EACH ROW
                       WHEN (OLD.status = 'running' AND NEW.status = 'queued') EXECUTE FUNCTION on_requeue()""")


def lose(site, *jobs):
    """A worker takes the jobs and dies, without a wrapper that would recover them."""
    site.add(*(job for job in jobs if job not in site.ids))
    worker = SessionWorker(site)
    for job in jobs:
        worker.take(job)
    worker.die()


@scenario(alone, ci=["graphile_worker", "solid_queue", "tasks_no_trigger"], no_watcher=True, timed=True)
def only_worker_dies(site):
    site.set_up()
    victim = site.hold("victim", "lost")
    victim.kill()
    site.await_state("lost", "waiting")
    site.has(site.ql3("explain", site.kind, site.ids["lost"]), f"checked by ql3 run on {site.incarnation(victim, 'host')}, PID {victim.pid}",
             "its own wrapper requeues the job, and ql3 explain says so")

    survivor = site.hold("survivor", "lost", options=("--no-freeze", "--lease", "6s"))
    until(lambda: not site.db.value(f"SELECT is_open FROM {site.own('recovery')}"), "the death to be closed")
    site.same(findings(site), {}, "doctor passes")
    site.same([(each["state"], each["jobs"]) for each in site.json("workers")["workers"]], [("alive", 1)], "the worker is listed")
    if site.source.has_trigger:
        due_at = site.db.value(f"SELECT due_at FROM {site.own('recovery')}")
        await_renewals(site, survivor)
        site.same(site.db.value(f"SELECT due_at FROM {site.own('recovery')}"), due_at, "no check is made while nothing is due")


@scenario(alone, ci=["river"], no_watcher=True)
def setup_is_repeated(site):
    site.ql3("setup", *site.source.watch_options, codes=(2,))
    site.ql3("setup", "--dry-run", *site.source.watch_options)
    site.ok(not site.is_attached(), "nothing is installed without consent")
    site.set_up()
    worker = site.hold("victim", "lost")
    site.has(site.ql3("setup", *site.source.watch_options), "wrappers recover it", "a repeat needs no consent")

    site.db.rows(f"DROP FUNCTION {site.own('pulse' if site.source.has_trigger else 'latest_take')}()")
    site.ok("preset_damaged" in findings(site), "doctor reports damage")
    site.same(site.json("status", "--check", codes=(1,))["jobs"][0]["alive"], None, "status shows no count for a damaged queue")
    site.ql3("setup", codes=(2,))
    site.ql3("setup", "--yes")
    site.ql3("setup", "--yes", "--kind", site.kind, "--kind", "missing", codes=(2,))
    worker.kill()
    site.await_state("lost", "waiting")
    site.ok(by_wrappers(site), "after a repair, the wrappers still recover the running job")


def take_over(site, program):
    site.set_up()
    wrapper = site.stand_by()
    watcher = site.start(program, "watch", *["--take-over"] * (program == PROGRAM))
    until(lambda: not by_wrappers(site), "the takeover")
    watcher.terminate()
    watcher.wait(DEADLINE)
    site.db.rows("TRUNCATE ql3_watch_public.ql3_watch_reports")  # as a failover does
    site.has(site.ql3("setup", "--yes"), "--no-watcher", "ql3 setup leaves the queue to the watcher")

    site.hold("victim", "lost").kill()
    await_renewals(site, wrapper)
    site.same([site.state("lost"), "no_watcher" in findings(site)], ["running", True], "no wrapper steps in for a stopped watcher")
    site.ql3("setup", "--yes", "--no-watcher")
    site.await_state("lost", "waiting")
    site.same(findings(site), {}, "--no-watcher returns the queue, with the deaths that are due")


@scenario(alone, in_a_table, no_watcher=True)
def watcher_takes_over(site):
    take_over(site, PROGRAM)


@scenario(needs_cli("7d762092"), alone, in_a_table, no_watcher=True, extended=True)
def watcher_of_1_5_0_takes_over(site):
    take_over(site, build_cli("7d762092"))


@scenario(alone, in_a_table, no_watcher=True)
def takeover_during_a_recovery(site):
    site.set_up()
    jobs = [f"job{number}" for number in range(40)]
    on_requeue(site, "PERFORM pg_sleep(0.15)")
    lose(site, *jobs)
    site.stand_by()
    until(lambda: site.admin.value("SELECT count(*) FROM pg_stat_activity WHERE application_name = 'ql3 recovery'"
                                   " AND datname = current_database() AND wait_event = 'PgSleep'"), "the wrapper's check")
    site.start(PROGRAM, "watch", "--take-over")
    until(lambda: not site.db.value("SELECT count(*) FROM tasks WHERE status = 'running'"), "all requeues")
    requeues = history(site)
    site.same(sorted(job for job, _ in requeues), sorted(site.ids.values()), "each job is requeued once")
    parties = [supervisor.startswith("ql3-run:") for _, supervisor in requeues]
    site.ok(parties[0] and parties == sorted(parties, reverse=True), "no wrapper requeues a job after the watcher has begun", requeues)


@scenario(alone, in_a_table, no_watcher=True)
def extension_arrives(site):
    site.set_up()
    wrapper = site.stand_by()
    site.admin.rows("CREATE EXTENSION ql3; SELECT ql3.ql3_grant('app', 'runtime')")
    site.ql3("setup", "--yes")
    site.ql3("pause", "tasks", "--reason", "a migration")
    lose(site, "first")
    await_check(site)
    site.same([site.state("first"), site.json("status")["jobs"][0]["dead"]], ["running", 1], "beside the extension, a pause holds the job")
    site.ql3("resume", "tasks", "--reason", "it is over")
    site.await_state("first", "waiting")
    site.has(site.ql3("explain", "tasks", site.ids["first"]), "was recovered", "the wrappers still recover the queue")
    site.same(findings(site), {}, "and doctor passes")

    site.admin.rows("SELECT ql3.ql3_attach_source('tasks', %s, %s::regproc, allow_slow => true)", site.own("source"), site.own("requeue"))
    site.has(site.ql3("setup", "--yes", "--no-watcher", codes=(3,)), "attached to the extension", "ql3 setup cannot take an attached kind")
    lose(site, "second")
    until(lambda: not by_wrappers(site), "the wrappers to see the attachment")
    await_renewals(site, wrapper, 1)
    site.same(site.state("second"), "running", "and no wrapper recovers it")
    site.outcome.supervisors.clear()


@scenario(alone, only("tasks", because="this rule does not depend on the source"), ci="all", no_watcher=True)
def limited_owner_takes_no_attached_queue(site):
    site.admin.rows("CREATE EXTENSION ql3; SELECT ql3.ql3_grant('app', 'runtime', '{dispatch}')")
    site.attach("--install-only")
    site.admin.rows("SELECT ql3.ql3_attach_source('tasks', %s, %s::regproc, allow_slow => true)", site.own("source"), site.own("requeue"))
    site.has(site.ql3("setup", "--yes", codes=(3,)), "cannot see whether", "an owner that may only dispatch is refused")
    site.same(site.db.value(f"SELECT count(*) FROM {site.own('recovery')}"), 0, "so the wrappers, which would ignore its pauses, do not get it")
    site.admin.rows("SELECT ql3.ql3_grant('app', 'observer', '{dispatch}')")
    found = {each["check"] for each in site.json("doctor", codes=(1,))["findings"] if each["kind"] == "tasks"}
    site.same(found & {"no_watcher", "unreadable"}, {"unreadable"}, "doctor does not claim that no supervisor runs")
    site.admin.rows("SELECT ql3.ql3_detach_source('tasks'), ql3.ql3_grant('app', 'runtime', '{dispatch,tasks}')")
    site.ql3("setup", "--yes")
    site.same(site.db.value(f"SELECT count(*) FROM {site.own('recovery')}"), 1, "one whose grant covers the kind sets it up")


@scenario(alone, no_watcher=True, extended=True)
def static_file_alone(site):
    site.environment["QL3_POSTGRES_BIN"], programs = "/nonexistent", site.environment["QL3_POSTGRES_BIN"]
    site.set_up()
    site.stand_by()
    victim = site.hold("victim", "lost")
    site.hold("survivor", "kept")
    site.same([site.json("pause", site.kind, "--reason", "it's slow")["result"], site.json("pause", "--all", "--reason", "again")["result"]],
              ["paused", "unchanged"], "a pause needs no private server")
    victim.kill()
    await_check(site)
    screens = {command: site.json(command, codes=(0, 1)) for command in ("status", "workers", "doctor")}
    counts = screens["status"]["jobs"][0]
    site.same([counts["alive"], counts["dead"], counts["unchecked"], counts["supervised"]], [1, 1, 0, True], "status counts the jobs")
    site.same([each["state"] for each in screens["workers"]["workers"]], ["dead", "alive"], "workers lists their workers")
    site.has(findings(site)["paused"]["text"], "it's slow (by app at", "doctor reports the pause")
    site.same(site.json("resume", "--all", "--reason", "it is over")["result"], "resumed", "a resume needs none either")
    site.await_state("lost", "waiting")
    site.same([(each["action"], each["actor"]) for action in ("pause", "resume") for each in site.audit(action)],
              [("pause", "app"), ("resume", "app")], "both are in the audit log")

    site.environment["QL3_POSTGRES_BIN"] = programs
    site.start(PROGRAM, "watch", "--take-over").expect("supervising as")
    site.ql3("pause", site.kind, "--reason", "for the same screens")
    site.hold("next", "lost").kill()
    until(lambda: site.json("status")["jobs"][0]["dead"], "the watcher's verdict")
    for command, alone_screen in screens.items():
        site.same(keys_of(alone_screen), keys_of(site.json(command, codes=(0, 1))), f"{command} has the keys that it has under a watcher")
    site.outcome.supervisors.clear()


def keys_of(screen):
    """Those of the screen, and of the first row of each list that both modes fill."""
    return {key: list(value[0]) if key in ("kinds", "jobs", "attention", "workers", "findings") and isinstance(value[0], dict) else None
            for key, value in screen.items()}


@scenario(alone, in_a_table, no_watcher=True)
def failing_job_holds_up_no_other(site):
    site.set_up()
    on_requeue(site, "IF NEW.name = 'cursed' THEN RAISE 'the ledger is closed'; END IF")
    lose(site, "cursed", "parked", "first")
    site.ql3("park", "tasks", site.ids["parked"], "--reason", "it is suspect")
    wrapper = site.stand_by()
    site.await_state("first", "waiting")
    site.has(findings(site)["recovery_failed"]["text"], "the ledger is closed", "doctor fails, and gives the error")
    site.ok(wrapper.expect("the ledger is closed"), "so does the wrapper")
    site.same([site.state("cursed"), site.state("parked")], ["running", "running"], "the other jobs stay")
    on_requeue(site, "NULL")
    site.await_state("cursed", "waiting")
    site.ql3("release", "tasks", site.ids["parked"], "--reason", "it is fine", "--yes")
    site.await_state("parked", "waiting")
    site.same(findings(site), {}, "both are tried again")


@scenario(alone, in_a_table, no_watcher=True)
def slow_transition_delays_nothing(site):
    site.set_up()
    site.db.rows("CREATE TABLE gate (is_open boolean)")
    on_requeue(site, "WHILE NOT EXISTS (SELECT FROM public.gate) LOOP PERFORM pg_sleep(0.05); END LOOP")
    site.hold("victim", "lost").kill()
    site.same(site.state("lost"), "running", "the wrapper of a crashed worker exits without waiting for the transition")
    wrapper = site.stand_by("--lease", "3s")
    checking = ("SELECT query_start FROM pg_stat_activity WHERE application_name = 'ql3 recovery' AND datname = current_database()"
                " AND wait_event = 'PgSleep'")

    def renews_during_a_check():
        began = site.admin.value(checking)
        return began and site.incarnation(wrapper, "renewed_at") > began and site.admin.value(checking) == began
    site.ok(until(renews_during_a_check, "a renewal during a check"), "another wrapper renews its lease during its check")
    wrapper.terminate()
    site.same([wrapper.wait(DEADLINE), site.state("lost")], [143, "running"], "and obeys a stop signal")
    site.db.rows("INSERT INTO gate VALUES (true)")
    site.stand_by()
    site.await_state("lost", "waiting")


@scenario(alone, in_a_table, no_watcher=True)
def only_witness_ends_a_transaction(site):
    site.set_up()
    site.add("lost")
    script = "UPDATE tasks SET status = 'running'; BEGIN; SELECT FROM tasks FOR UPDATE; SELECT 'locked';"
    victim = site.start(PROGRAM, "run", *PRESUME, "--", "sh", "-c", '(echo "$0"; sleep 600) | psql -X', script)
    victim.expect("locked")
    site.stand_by(*PRESUME)
    send(victim.tree(), signal.SIGSTOP)
    site.await_state("lost", "waiting")
    site.ok(site.supervisor.expect("terminated session"), "the witness terminates the transaction for which its own check waits")
    site.outcome.supervisors.clear()


@scenario(alone, in_a_table, no_watcher=True)
def server_is_full(site):
    site.set_up()
    role = f"limited_{site.database}"
    site.admin.rows(f"CREATE ROLE {role} LOGIN CONNECTION LIMIT 1 IN ROLE app")
    wrapper = site.stand_by(*PRESUME, QL3_DSN=site.environment["QL3_DSN"].replace("user=app", f"user={role}"))
    lose(site, "lost")
    until(lambda: "recovery_failed" in findings(site), "doctor to fail")
    site.has(findings(site)["recovery_failed"]["text"], "too many", "doctor gives the reason")
    site.same(site.incarnation(wrapper, "refusal"), None, "no failed test connection is counted")
    site.admin.rows(f"ALTER ROLE {role} CONNECTION LIMIT 2")
    site.await_state("lost", "waiting")
    site.same(findings(site), {}, "the wrapper tries again")


@scenario(alone, in_a_table, no_watcher=True, extended=True)
def doctor_asks_for_a_watcher(site):
    site.set_up("--max-runtime", "1h", "--restart-stalled", "1h")
    site.has(findings(site)["no_watcher"]["text"], "--restart-stalled", "a stored option needs a watcher")
    site.ql3("setup", "--yes", "--kind", "tasks", "--restart-stalled", "off")
    site.same(findings(site), {}, "doctor's remedy works")


@scenario(needs_cli("7d762092"), alone, in_a_table, no_watcher=True, extended=True)
def wrapper_of_1_5_0_needs_a_watcher(site):
    site.set_up()
    old = site.hold("old", "lost", program=build_cli("7d762092"))
    site.await_renewal(old)
    site.same([list(findings(site)), site.json("status")["jobs"][0]["alive"]], [["wrapper_outdated"], 1], "doctor reports it")
    old.kill()
    until(lambda: "recovery_overdue" in findings(site), "the job to be overdue")
    site.has(findings(site)["recovery_overdue"]["fix"], "start a worker", "doctor fails for its dead worker's job")
    site.stand_by()
    site.await_state("lost", "waiting")


@scenario(in_a_table, only("no_watcher", "watch", because="a supervisor has no part in this"), no_watcher=True, extended=True)
def scheduled_command(site):
    if site.mode == "watch":
        site.supervise()
    else:
        site.set_up()
    options = ("--presume-dead", "60s")

    def run(*command):
        return site.start(PROGRAM, "run", *options, "--", *command)
    for _ in range(2):
        run("true").wait(DEADLINE)
    slow = site.work("slow", "--presume-dead", "10m", "--presume-closed")
    until(lambda: site.incarnation(slow, "backend"), "the wrapper to see its worker's session")
    site.has(findings(site, "warn")["short_runs"]["text"], "a lost host may never be recovered", "doctor says what short runs cannot do")
    slow.terminate()
    slow.wait(DEADLINE)
    victim = site.hold("victim", "lost", options=options)
    until(lambda: site.incarnation(victim, "tag_seen"), "the wrapper to see its tag")
    site.ok("short_runs" not in findings(site, "warn"), "a run can stay for the recommended time")
    victim.vanish()

    def run_as_witness(*command):
        """A wrapper gets no turn within a second of the last one."""
        until(lambda: site.db.value(f"SELECT taken_at < now() - interval '1.1 s' FROM {site.own('witness_turns')}"), "a free turn")
        return run(*command)
    crashed = run_as_witness("sh", "-c", "exit 126")
    site.same([crashed.wait(DEADLINE), "staying" in crashed.output()], [126, False], "a wrapper does not stay after a crash")
    site.add("own")
    busy = run_as_witness("sh", "-c", 'psql -Xc "$0"; exit 3', "UPDATE tasks SET status = 'running' WHERE name = 'own'")
    site.same([busy.wait(DEADLINE), "staying" in busy.output()], [3, False], "nor after a failure in a job")
    stopped = run_as_witness("true")
    stopped.expect("staying")
    stopped.terminate()
    site.same([stopped.wait(DEADLINE), site.state("lost")], [0, "running"], "a stop signal ends the stay, and the status is the command's")

    deadline = time.monotonic() + DEADLINE
    while site.state("lost") == "running" and time.monotonic() < deadline:
        run_as_witness("sh", "-c", "exit 3").wait(DEADLINE)
    site.same(site.state("lost"), "waiting", "a run that is locked out recovers its predecessor")
    # If another session ended it while it was running, the workers would seem to hand their jobs on.
    site.await_state("own", "waiting")
    site.db.rows("DELETE FROM tasks WHERE id = %s", site.ids.pop("own"))
    last = run_as_witness("true")
    site.same([last.wait(DEADLINE), "staying" in last.output()], [0, False], "the next one has no reason to stay")


@scenario(alone, in_a_table, no_watcher=True)
def privileges(site):
    site.set_up()
    lose(site, "lost")
    reader = f"reader_{site.database}"
    site.admin.rows(f"CREATE ROLE {reader} LOGIN; GRANT SELECT ON tasks TO {reader}")
    tag = "ql3:00000000000000aa"

    def error_of(session, function):
        try:
            session.rows(f"SELECT {site.own('incarnation')}_{function}", tag)
        except psycopg2.Error as error:
            return error.pgcode
        return None
    site.same(error_of(site.db, "recover(%s)"), "42501", "the caller must be a registered wrapper")
    session = site.connect(reader)
    error_of(session, "register(%s, '1 hour', 'elsewhere', 1, '0', false)")
    site.same([error_of(session, each) for each in ("recover(%s)", "offer(%s)", "failed(%s, 'a lie')")], ["42501"] * 3,
              "whose role may update the job table")
    site.admin.rows(f"DELETE FROM {site.own('incarnations')} WHERE role = %s", reader)

    on_requeue(site, "SET LOCAL ROLE app")
    site.stand_by()
    until(lambda: "recovery_failed" in findings(site), "doctor to fail")
    site.has(json.dumps(findings(site)), "security-definer", "doctor gives the error of a trigger that sets its role")
    on_requeue(site, "NULL")
    site.await_state("lost", "waiting")


@scenario(only("watch", because="only a watcher has a copy of the queue"), in_a_table, extended=True)
def status_refreshes_the_copy(site):
    site.supervise("--recheck", "1min")
    worker = site.hold("worker", "first")
    site.finish("first")
    until(lambda: "No job is running" in site.ql3("status"), "an idle queue")
    site.add("second")
    site.await_start(worker.name, "second")
    counts = site.json("status")["jobs"][0]
    site.same(counts["alive"] + counts["unchecked"], 1, "status counts a job that has just started")
    site.ok(site.ql3("status", codes=(4,), QL3_DSN=site.environment["QL3_DSN"].replace("user=app", "user=typo")), "and fails for a wrong login")
