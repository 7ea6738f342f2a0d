"""After two deaths, a job's last attempt waits until a bad deploy is likely to be over, or an operator starts it."""

import datetime
import html
import re
import shlex

import truth
from release import build_cli
from suite import PROGRAM, needs_cli, needs_slots, only, scenario, until
from webhook import Receiver

from scenarios import retries, spread, upgrade

START_COLUMNS = {kind: column for kind, (column, _) in spread.STARTS.items()} | {"delayed_job": "run_at"}
# A library adds its own backoff, and a slow machine its pauses.
MINUTES = range(24, 42)


def postpones(source, _):
    return None if source.kind in START_COLUMNS else "the source keeps its delays"


def start_of(site, job):
    [(start,)] = site.sql(f"SELECT {START_COLUMNS[site.kind]} FROM {site.source.table} WHERE id = %(id)s", id=site.ids[job])
    return start.astimezone(datetime.UTC) if start.tzinfo else start.replace(tzinfo=datetime.UTC)


def minutes_left(site, job):
    return (start_of(site, job) - site.db.value("SELECT now()")).total_seconds() // 60


def listed(site):
    findings = site.json("doctor", codes=None, PGTZ="Asia/Kathmandu")["findings"]
    assert all(each["check"] != "unreadable" for each in findings), findings
    return {job["id"] for each in findings if each["check"] == "postponed" for job in each["jobs"]}


def results(site, *words, codes=(0,)):
    return {each["id"]: each["result"] for each in site.json("requeue", site.kind, "--postponed", *words, codes=codes)}


def prepare(site, *options):
    site.supervise(attach=options or spread.LIMIT)
    spread.control_delays(site, "2 min" if site.kind in spread.STARTS else "0", "0")
    site.hold("survivor", "kept")


def die_twice(site, *jobs, **environment):
    spread.die_once(site, *jobs)
    site.same(listed(site), set(), "a first death postpones nothing")
    site.hold("second", *jobs, **environment).kill()
    until(lambda: all(site.state(job) == "waiting" for job in jobs), "the second requeue")


@scenario(postpones, ci=["pg_boss"], no_watcher=True)
def screens_give_the_time_and_the_command(site):
    prepare(site)
    spread.die_once(site, "job")
    second = site.hold("second", "job")
    # A wrapper that stays must do the requeue, because one that exits may not log it.
    site.ql3("pause", site.kind, "--reason", "until the wrapper has ended")
    second.kill()
    site.ql3("resume", site.kind, "--reason", "it has ended")
    site.await_state("job", "waiting")
    site.ok(minutes_left(site, "job") in MINUTES, "the last attempt is half an hour away", str(start_of(site, "job")))

    screens = {"explain": site.ql3("explain", site.kind, site.ids["job"], PGTZ="Asia/Kathmandu"),
               "status": site.ql3("status"),
               "doctor": site.ql3("doctor", codes=None),
               "the web page": html.unescape(truth.overview_page(site.outcome.launch))}
    receiver = Receiver()
    reporting = ("supervise",) if site.mode == "supervise" else ("watch", "--report-only")
    reporter = site.start(PROGRAM, *reporting, "--recheck", "1s", QL3_NOTIFY=receiver.url)
    screens["the webhook"] = until(lambda: receiver.events("started", "postponed"), "the webhook")[0]["detail"]
    reporter.terminate()
    if site.mode == "no_watcher":
        site.supervisor.expect("postponed")
        screens["the wrapper's log"] = site.supervisor.output()
    for name, text in screens.items():
        site.has(text, f"{start_of(site, 'job'):%F %T} UTC", f"{name} has the time")
        site.has(text, f"ql3 requeue {site.kind} --postponed", f"{name} has the command")
    site.same([each["id"] for each in site.json("status")["postponed"]], [site.ids["job"]], "status --json lists it")

    site.ql3(*shlex.split(re.search(r"ql3 (requeue .*)", screens["explain"])[1]), "--yes")
    site.ok(minutes_left(site, "job") < 0, "the command makes a single job due at once")
    site.has(site.ql3("explain", site.kind, site.ids["job"]), "It awaits its next attempt", "explain does not take that for its end")
    site.same([(each["actor"], each["id"]) for each in site.audit("start_postponed")], [("app", site.ids["job"])], "and is audited")
    site.hold("third", "job")
    site.finish("job")
    site.same([site.starts("job"), site.starts("kept"), listed(site)], [["first", "second", "third"], ["survivor"], set()], "the job finishes")


@scenario(postpones, needs_slots, ci=["oban"], no_watcher=True)
def command_starts_only_postponed_jobs(site):
    prepare(site)
    jobs = ("a", "b", "named", "locked", "rescheduled")
    die_twice(site, *jobs)
    ids, minutes = site.ids, [minutes_left(site, job) for job in jobs]
    site.ok(set(minutes) <= set(MINUTES) and max(minutes) - min(minutes) > 5, "the starts lie 30 to 40 minutes ahead", str(minutes))
    column = START_COLUMNS[site.kind]
    site.sql(f"UPDATE {site.source.table} SET {column} = {column} + interval '1 day' WHERE id = %(id)s", id=ids["rescheduled"])
    if site.kind == "pg_boss":
        retries.RETRIES["pg_boss"][1](site, f'boss.cancel("job", "{ids["a"]}"); await boss.resume("job", "{ids["a"]}")')
    before = {job: start_of(site, job) for job in jobs}
    site.same(results(site, "--dry-run"), {ids[job]: "eligible" for job in jobs[:4]}, "a rescheduled job is no longer postponed")
    site.same(results(site, "--yes", ids["rescheduled"], ids["kept"], "no' such", codes=(1,)),
              dict.fromkeys([ids["rescheduled"], ids["kept"], "no' such"], "stale"), "other jobs are rejected")
    site.ql3("pause", site.kind, "--reason", "the cause is unknown")
    site.has(site.ql3("requeue", site.kind, "--postponed", "--yes", codes=(1, 3)), "paused", "and so is a paused kind")
    site.ql3("resume", site.kind, "--reason", "it is fixed")
    site.same([{job: start_of(site, job) for job in jobs}, site.audit("start_postponed")], [before, []], "none of that changes anything")

    site.same([results(site, "--yes", ids["named"]), minutes_left(site, "named") < 0], [{ids["named"]: "requeued"}, True], "a named job is due at once")
    application = site.connect()
    application.rows(f"BEGIN; SELECT FROM {site.source.table} WHERE id = %s FOR UPDATE", ids["locked"])
    site.same(results(site, "--yes", "--reason", "it's fixed", codes=(1,)), {ids["a"]: "requeued", ids["b"]: "requeued", ids["locked"]: "busy"},
              "a locked job holds up no other")
    application.rows("COMMIT")
    moved = [start_of(site, job) for job in "ab"]
    site.same(results(site, "--yes")[ids["locked"]], "requeued", "a repeat starts it")
    site.ok(all(minutes_left(site, job) < 2 for job in jobs[:4]) and abs(moved[0] - moved[1]).total_seconds() >= 60, "the jobs start apart, within two minutes")
    site.same([start_of(site, job) for job in ("a", "b", "rescheduled")], [*moved, before["rescheduled"]], "the other jobs keep their times")
    site.same([[each["reason"] for each in site.audit("start_postponed")].count("it's fixed"), site.starts("kept")], [1, ["survivor"]], "the reason is stored")


@scenario(postpones, only("no_watcher", because="every mode calls the same function"), no_watcher=True, extended=True)
def command_loses_a_race_with_the_application(site):
    """The application reschedules the job after the command has listed it."""
    prepare(site)
    die_twice(site, "job")
    [(key, listed_start)] = site.db.rows(f"SELECT job_key, start_at FROM {site.own('postponed')}")
    column = START_COLUMNS[site.kind]
    site.sql(f"UPDATE {site.source.table} SET {column} = {column} + interval '1 day' WHERE id = %(id)s", id=site.ids["job"])
    site.same(site.db.value(f"SELECT {site.own('move_start')}(%s, %s, now())", key, listed_start), False, "the job is not moved")
    site.same([minutes_left(site, "job") > 24 * 60, site.starts("kept")], [True, ["survivor"]], "the application's time stands")


@scenario(only("pgqueuer", "delayed_job", "delayed_job_no_trigger", because="a library's preset has a fixed key"), no_watcher=True, extended=True)
def key_changes_while_a_job_is_postponed(site):
    table = site.source.table
    site.sql(f"ALTER TABLE {table} DROP CONSTRAINT {table}_pkey, ADD tenant text DEFAULT 'acme', ADD PRIMARY KEY (tenant, id)")
    # No other job runs, because a new key rightly makes it unknown.
    site.supervise(attach=spread.LIMIT)
    spread.control_delays(site, "0", "0")
    die_twice(site, "job")
    start = start_of(site, "job")
    for change in "ALTER tenant DROP DEFAULT, ALTER tenant TYPE int USING 1", "DROP tenant, ADD PRIMARY KEY (id)":
        site.sql(f"ALTER TABLE {table} {change}")
        site.ql3("setup", "--yes", "--kind", site.kind)
        site.same([listed(site), results(site, "--yes", codes=(0, 1))], [set(), {}], f"after {change}, the commands work without the job")
    site.same(start_of(site, "job"), start, "it keeps its time")


@scenario(only("pgqueuer", "delayed_job", because="a library's backoff would need real time"), no_watcher=True, extended=True)
def postponed_job_fails_no_check(site):
    prepare(site, "--max-deaths", "4", "--last-attempt-delay", "3h")
    site.finish("kept")
    site.add("kept2")
    site.await_start("survivor", "kept2")
    die_twice(site, "job")
    site.same(listed(site), set(), "a job with two attempts left is not postponed")
    site.hold("third", "job").kill()
    site.await_state("job", "waiting")
    site.ok(170 < minutes_left(site, "job") <= 180, "the option sets the delay")
    site.ok(until(lambda: site.json("doctor", codes=None)["ok"] and not site.json("status")["attention"], "quiet checks"), "it is not reported as a crash loop")
    site.has(site.ql3("detach", site.kind, "--dry-run"), "postponed jobs keep their start times", "a detach would warn")
    results(site, "--yes")
    last = site.hold("fourth", "job")
    site.ok("crash_loop" not in str(site.json("status")["attention"]), "nor is its last attempt, after the printed command")
    last.kill()
    site.await_state("job", "failed")
    if site.kind in retries.RETRIES:
        pattern, run = retries.RETRIES[site.kind]
        run(site, re.search(pattern, site.ql3("explain", site.kind, site.ids["job"]))[1])
        site.hold("fifth", "job")
        site.ok("crash_loop" not in str(site.json("status")["attention"]), "or its advised retry")
        del site.ids["job"]  # the comparison with the truth would take its retry for a requeue


def die_for_the(site, nth, job):
    """The job has died before. Its count skips the deaths in between."""
    site.sql(f"UPDATE {site.own('deaths')} SET deaths = %(deaths)s", deaths=nth - 1)
    site.sql(f"UPDATE {site.source.table} SET {START_COLUMNS[site.kind]} = '2020-01-01' WHERE id = %(id)s", id=site.ids[job])
    site.hold(f"victim{nth}", job).kill()
    site.await_state(job, "waiting", "failed")
    attempt = re.search(r"(next|last) attempt is postponed", site.ql3("explain", site.kind, site.ids[job]))
    return site.state(job), attempt and attempt[1]


@scenario(only("pgqueuer", "delayed_job", because="the other libraries have a limit, or ql3 cannot fail their jobs"), no_watcher=True, extended=True)
def crashing_job_is_kept_for_a_day(site):
    limit, is_always_postponed = (50, True) if site.kind == "pgqueuer" else (35, False)
    site.supervise()
    [(delays,)] = site.sql(f"SELECT sum({site.own('crash_delay')}(deaths)) FROM generate_series(1, %(limit)s - 2) AS deaths", limit=limit)
    postponements = limit - 4 if is_always_postponed else 1
    site.ok(23 <= (delays + postponements * datetime.timedelta(minutes=30)) / datetime.timedelta(hours=1) <= 26, "the waits add up to a day")
    spread.control_delays(site, "2 min", "0")
    site.hold("survivor", "kept")
    spread.die_once(site, "job")
    site.same([die_for_the(site, nth, "job") for nth in (3, 5, limit - 1, limit)],
              [("waiting", None), ("waiting", "next" if is_always_postponed else None), ("waiting", "last"), ("failed", None)],
              "the job outlasts five deaths, and fails at the preset's limit")
    site.same(site.starts("kept"), ["survivor"], "another worker's job is left alone")


@scenario(needs_cli("bfd9e052"), only("pgqueuer", "delayed_job", because="no other default has changed"), upgrade.is_preset_of_wrappers, no_watcher=True, extended=True)
def setup_raises_only_the_former_default(site):
    def limit_after_upgrade(*options):
        site.execute(build_cli("bfd9e052"), "setup", "--yes", *options)
        site.ql3("setup", "--yes")
        limit = site.db.value(f"SELECT {site.own('max_deaths')}()")
        site.ql3("detach", site.kind, "--yes")
        return limit

    site.same([limit_after_upgrade(), limit_after_upgrade("--max-deaths", "7")], [50 if site.kind == "pgqueuer" else 35, 7],
              "the default of 1.12.0 is raised, and the user's own limit stays")
    site.ql3("setup", "--yes", "--max-deaths", "5")
    site.ql3("setup", "--yes", "--kind", site.kind)
    site.same(site.db.value(f"SELECT {site.own('max_deaths')}()"), 5, "from now on, five is a limit like any other")


@scenario(only("delayed_job", "delayed_job_no_trigger", because="no other library can write local times"), no_watcher=True)
def local_times_are_not_postponed(site):
    site.environment["LOCAL_ZONE"] = "America/Sao_Paulo" if site.mode == "no_watcher" else "Africa/Lagos"
    prepare(site)
    die_twice(site, "job")
    site.same(listed(site), set(), "the job is not postponed")
    site.hold("third", "job")
    site.same([site.starts("job"), site.starts("kept")], [["first", "second", "third"], ["survivor"]], "it runs again")


@scenario(only("delayed_job_no_trigger", because="a trigger sees the time of the take"), no_watcher=True, extended=True)
def declared_zone_is_trusted(site):
    prepare(site, *spread.LIMIT, "--started", "locked_at AT TIME ZONE 'UTC'")
    die_twice(site, "job")
    site.same(listed(site), {site.ids["job"]}, "with --started in UTC, the job is postponed")
    site.ql3("setup", "--yes", "--kind", site.kind, "--last-attempt-delay", "0")
    site.add("next")
    for name in "third", "fourth":
        site.hold(name, "next").kill()
        site.await_state("next", "waiting")
    site.same([minutes_left(site, "next") < 3, site.starts("kept")], [True, ["survivor"]], "--last-attempt-delay 0 turns that off")


@scenario(only("pgqueuer", "delayed_job", because="--requeue applies only to a table"), ci=["pgqueuer"], no_watcher=True)
def later_time_of_the_user_stands(site):
    release = "status = 'queued', queue_manager_id = NULL" if site.kind == "pgqueuer" else "locked_at = NULL, locked_by = NULL"
    column = START_COLUMNS[site.kind]
    prepare(site, *spread.LIMIT, "--requeue", f"{release}, {column} = {column} + (ql3_deaths - 1) * interval '1 day'")
    die_twice(site, "job")
    site.same([listed(site), results(site, "--yes", codes=(0, 1))], [set(), {}], "the job does not count as postponed")
    site.same([minutes_left(site, "job") > 23 * 60, site.starts("kept")], [True, ["survivor"]], "so the command leaves its time")


@scenario(postpones, upgrade.is_preset_of_wrappers, no_watcher=True, extended=True)
def older_preset_keeps_its_times(site):
    program = upgrade.program_with_preset_of("92c2d549", site)
    said = site.execute(program, "setup", "--yes", *site.source.watch_options, *spread.LIMIT, "--last-attempt-delay", "1h")
    site.has(said, "--last-attempt-delay has no effect", "the setup says so")
    site.stand_by()
    spread.control_delays(site, "0", "0")
    site.hold("survivor", "kept")
    spread.die_once(site, "job")
    site.hold("second", "job").kill()
    site.await_state("job", "waiting")
    site.same([minutes_left(site, "job") < 3, site.starts("kept")], [True, ["survivor"]], "its job is not postponed")


@scenario(only("no_watcher", because="the setup is the same in every mode"), no_watcher=True, extended=True)
def setup_says_where_the_delay_applies(site):
    said = site.ql3("setup", "--yes", *site.source.watch_options, "--last-attempt-delay", "45min")
    site.same("has no effect" in said, site.kind not in START_COLUMNS, "only a queue that keeps its times gets the warning")
    site.same("--fail-when gets no spread" in said, site.kind == "tasks", "--fail-when gets its own")
    site.same("A deploy costs a job no attempt" in said, not site.source.is_table, "a library's jobs are spared")
    site.same("a deploy uses one try" in said, site.kind == "laravel", "except Laravel's")
    site.same("boss.stop()" in said, site.kind == "pg_boss", "and pg-boss has a limit of its own")
    site.ql3("setup", "--yes", "--kind", site.kind, "--max-deaths", "9")
    site.same(site.db.value(f"SELECT {site.own('last_attempt_delay')}()"), datetime.timedelta(minutes=45), "a later setup keeps the delay")


@scenario(only("pg_boss", because="the message does not depend on the source"), no_watcher=True, extended=True)
def late_webhook_is_current(site):
    prepare(site)
    receiver = Receiver()
    receiver.status = 503
    reporting = ("supervise",) if site.mode == "supervise" else ("watch", "--report-only")
    reporter = site.start(PROGRAM, *reporting, "--recheck", "1s", QL3_NOTIFY=receiver.url)
    if site.mode == "supervise":
        site.outcome.supervisors.append(reporter)  # It also recovers some of the jobs.
    for job, count in ("one", "1 job"), ("two", "2 jobs"):
        site.add(job)
        for nth in "first", "second":
            site.hold(f"{nth}_{job}", job).kill()
            site.await_state(job, "waiting")
        until(lambda count=count: f"{count} of kind" in str(receiver.rejected), "a rejected message")
    receiver.status = 200
    events = until(lambda: receiver.events("started", "postponed"), "the webhook")
    site.same([each["detail"].split()[0] for each in events], ["2"], "it has only the latest count")
