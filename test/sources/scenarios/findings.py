"""What ql3 reports about second runs, edited jobs, declined requeues and queues without a worker."""

import contextlib
import re
import shlex

import truth
from suite import needs_trigger, only, only_tables, scenario, until
from suite.sessions import WRITES, SessionWorker
from suite.site import Site

from scenarios.doctor import DUE, WAITING, make_due
from tap import DEADLINE


def checks(site, level, *words):
    return {each["check"]: each for each in site.json("doctor", *words, codes=(0, 1))["findings"] if each["level"] == level}


# What each library does to a live job at its own timeout. graphile-worker and pg-boss would do it themselves only after minutes.
RESCUE = {
    "graphile_worker": "UPDATE graphile_worker._private_jobs SET locked_at = NULL, locked_by = NULL, run_at = now() WHERE id = %(id)s",
    "oban": "UPDATE oban_jobs SET state = 'available', scheduled_at = scheduled_at - interval '1 hour' WHERE id = %(id)s",
    "pg_boss": """UPDATE pgboss.job SET state = 'retry', start_after = now(), output = '{"value": {"message": "job timed out"}}'
                   WHERE id = %(id)s""",
    "river": """UPDATE river_job SET state = 'available', errors = errors || jsonb_build_object(
                  'at', now(), 'attempt', attempt, 'error', 'Stuck job rescued by JobRescuer') WHERE id = %(id)s"""}


@scenario(only(*RESCUE, "oban_no_trigger", "river_no_trigger", because="other scenarios cover --table, and the others restart no job"),
          ci=["graphile_worker", "pg_boss"])
def restarted_by_the_queue(site):
    site.supervise()
    first = site.hold("first", "job")
    site.await_renewal(first)
    site.sql(RESCUE[site.kind], id=site.ids["job"])
    site.hold("second", "job")
    site.has(checks(site, "fail").get("runs_twice", {}).get("text", ""), f"job {site.ids['job']} again", "doctor names the job")


@scenario(only("graphile_worker", because="no other library uses up the attempts of a job that it replaces"), no_watcher=True)
def replaced_job_is_no_timeout(site):
    site.supervise()
    site.add("replaced", "removed", "last")
    site.sql("UPDATE graphile_worker._private_jobs SET key = payload ->> 'job', max_attempts = 2")
    site.sql("""SELECT graphile_worker.add_job('job', '{"job": "last"}', job_key := 'last', max_attempts := 2)""")  # updates it
    site.await_renewal(site.hold("first", "replaced", "removed", "last"))
    site.sql("""SELECT graphile_worker.add_job('job', job_key := 'replaced', run_at := now() + interval '1 day');
                SELECT graphile_worker.remove_job('removed')""")
    site.same(checks(site, "fail"), {}, "doctor passes")
    site.sql(RESCUE[site.kind], id=site.ids["last"])
    site.hold("second", "last")
    found = checks(site, "fail").get("runs_twice", {})
    site.ok(f"job {site.ids['last']} again" in found.get("text", "") and not found["subject"], "the timeout of an updated job still fails", str(found))


# For tables without a trigger, as SET lists: what a take stores besides the statement of sessions.py, and the due time of a retry.
NAMING = {"db_scheduler": ("", "execution_time = now()"), "delayed_job": ("", "run_at = now()"),
          "django_tasks_db": (", worker_ids = worker_ids || to_jsonb(%(me)s::text)", "run_after = now()"),
          "tasks": (", locked_by = %(me)s, locked_at = now()", "run_at = now()")}


@scenario(only(*(f"{kind}_no_trigger" for kind in NAMING), because="a trigger or the queue's own columns show a takeover"), extended=True)
def taken_over_without_a_trigger(site):
    site.supervise()
    site.add("retried", "job")
    naming, retry = NAMING[site.kind]
    first, second = SessionWorker(site), SessionWorker(site)
    for worker in (first, second):
        for job in site.ids:
            worker.write(job, WRITES[site.kind][0] + naming + (f", {retry}" if job == "retried" else ""))
        noted = f"SELECT count(*) = 2 FROM {site.own('takeovers')} WHERE worker = '{worker.tag}'"
        until(lambda query=noted: site.db.value(query), "the supervisor's sample")
    first.jobs, second.jobs = {"job"}, {"job", "retried"}
    if site.kind == "tasks":
        site.same(checks(site, "warn")["worker_changed"]["subject"], "2 jobs", "without --due, either may be a retry")
        site.attach(*WAITING)
    found = checks(site, "fail")["runs_twice"]
    site.ok(f"job {site.ids['job']} again" in found["text"] and not found["subject"], "doctor names the job, and not the retry", str(found))
    site.ql3("status", "--check", codes=(1,))
    site.has(truth.overview_page(site.outcome.launch), found["fix"], "the web page has the fix")
    first.die()
    site.ok("runs_twice" not in checks(site, "fail"), "the finding ends with the earlier worker")


@scenario(only("graphile_worker", "pg_boss", because="the other queues keep their timeout in the application"), ci=["pg_boss"], extended=True)
def timeout_is_near(site):
    site.supervise()
    site.hold("worker", "job")
    site.ok("timeout_near" not in checks(site, "warn"), "a young job has no warning")
    site.db.rows({"graphile_worker": "UPDATE graphile_worker._private_jobs SET locked_at = locked_at - interval '3.5 hours'",
                  "pg_boss": "UPDATE pgboss.job SET expire_seconds = 36000, started_on = started_on - interval '9 hours';"
                             f"UPDATE {site.own('attempts')} SET started_on = started_on - interval '9 hours'"}[site.kind])
    site.ok("timeout_near" in checks(site, "warn"), "one that the queue will soon restart has")


@scenario(only_tables, ci=["tasks"])
def live_job_is_edited(site):
    site.supervise()
    site.hold("worker", "job")
    SessionWorker(site, wrapped=False).edit("job")
    until(lambda: site.json("status")["jobs"][0]["unknown"], "the doubt")
    said = site.ql3("doctor", codes=(1,)) + site.ql3("status") + site.ql3("explain", site.kind, site.ids["job"])
    site.ok("ql3 requeue" not in said and "--ignore-columns" in said, "the advice fits the cause", said)
    for words in (["--unknown"], ["--worker", "not recorded"], [site.ids["job"]]):
        site.has(site.ql3("requeue", site.kind, *words, "--reason", "r", "--yes", codes=(1,)), "--force", f"requeue {words[0]} refuses")
    attempt = site.listed("job", "id::text, run_id::text, lost_at")
    try:
        site.db.rows(f"""SELECT {site.own('requeue')}(%s, %s, %s, 'not_running', '{{"forced": false}}')""", *attempt)
    except site.db.connection.Error as error:
        site.has(str(error), "a live worker holds this job", "and so does the transition")
    site.same(site.state("job"), "running", "the job stays")
    site.ql3("requeue", site.kind, site.ids["job"], "--force", "--reason", "r", "--yes")
    site.outcome.workers["worker"].kill()


@scenario(only_tables, ci=["tasks"], no_watcher=True)
def dead_workers_job_is_edited(site):
    def commands():
        return re.findall(r"^  ql3 (requeue .*--force.*)", site.ql3("explain", site.kind, site.ids["job"]), re.M)

    site.supervise()
    site.add("job")
    taker, editor = SessionWorker(site), SessionWorker(site)
    taker.take("job")
    editor.edit("job")
    site.same(commands(), [], "explain advises no --force while the job's worker is alive")
    taker.die()
    [command] = until(commands, "the advice")
    refusal = site.ql3("requeue", site.kind, site.ids["job"], "--reason", "r", "--yes", codes=(1,))
    site.ok("only edits jobs" in refusal and "was alive" not in refusal, "a requeue without --force states the condition", refusal)
    site.ql3(*shlex.split(command), "--yes")
    site.same(site.state("job"), "waiting", "the printed command requeues the job")
    site.same(site.db.rows(f"SELECT FROM {site.own('stops')} WHERE starts_with(incarnation, %s)", editor.tag), [], "and does not stop the editor")


def decline_requeue(site, *options):
    worker = site.hold("worker", "job")
    application = site.connect()
    application.rows("BEGIN; SELECT FROM tasks FOR UPDATE")
    worker.kill()
    until(lambda: site.admin.value("SELECT count(*) FROM pg_stat_activity WHERE datname = %s AND wait_event_type = 'Lock'", site.database),
          "the transition")
    application.rows("UPDATE tasks SET status = 'failed' WHERE name = 'job'; COMMIT")
    site.ok(until(lambda: "no record of a requeue" in site.ql3("explain", site.kind, site.ids["job"], *options), "the result"),
            "explain has no requeue")
    details = site.ql3("explain", site.kind, site.ids["job"], "--json", *options)
    site.ok(", stale, " in details and ", concluded, " not in details, "nor have its details", details)


SENDS_VERDICTS = (only("tasks", because="the verdict's way to the queue is the same for every source"),
                  only("watch", because="the extension concludes in the transition's transaction"))


@scenario(*SENDS_VERDICTS, extended=True)
def requeue_is_declined(site):
    site.supervise()
    decline_requeue(site)


@scenario(*SENDS_VERDICTS, extended=True)
def requeue_is_declined_under_control(site):
    with contextlib.closing(Site(site.server, site.source, "supervise", template="template1")) as control:
        dsn = site.outcome.control = control.environment["QL3_DSN"]
    site.supervise("--control", dsn)
    site.hold("second", "other").kill()
    site.await_state("other", "waiting")
    make_due(site, "1 day")
    decline_requeue(site, "--dsn", dsn)
    site.has(site.ql3("explain", site.kind, site.ids["other"], "--json", "--dsn", dsn), ", concluded, ", "a confirmed requeue is kept")


@scenario(only("tasks", because="a recorded exit is the same for every source"))
def death_without_a_supervisor(site):
    supervisor = site.supervise()
    victim = site.hold("victim", "lost")
    site.await_renewal(site.hold("survivor", "kept", options=("--presume-dead", "60s")))
    supervisor.terminate()
    supervisor.wait(DEADLINE)
    victim.kill()
    until(lambda: "no_watcher" in checks(site, "fail"), "the supervisor's absence")
    said = site.ql3("doctor", codes=(1,))
    site.has(said, "1 unchecked job", "doctor names the job that waits for a supervisor")
    site.has(said, "but recovery is not running", "and promises no recovery")


# Moves the waiting jobs to a queue or task that no worker has.
MOVE = {
    "db_scheduler": "UPDATE scheduled_tasks SET task_name = 'forgotten' WHERE NOT picked",
    "delayed_job": "UPDATE delayed_jobs SET queue = 'forgotten' WHERE locked_at IS NULL",
    "django_tasks_db": "UPDATE django_tasks_database_dbtaskresult SET queue_name = 'forgotten' WHERE status = 'READY'",
    "graphile_worker": """WITH task AS (INSERT INTO graphile_worker._private_tasks (identifier) VALUES ('forgotten') RETURNING id)
                          UPDATE graphile_worker._private_jobs SET task_id = (TABLE task) WHERE locked_at IS NULL""",
    "laravel": "UPDATE jobs SET queue = 'forgotten' WHERE reserved_at IS NULL",
    "oban": "UPDATE oban_jobs SET queue = 'forgotten' WHERE state = 'available'",
    "pgqueuer": "UPDATE pgqueuer SET entrypoint = 'forgotten' WHERE status = 'queued'",
    "procrastinate": "UPDATE procrastinate_jobs SET queue_name = 'forgotten' WHERE status = 'todo'",
    "river": "UPDATE river_job SET queue = 'forgotten' WHERE state = 'available'",
    "solid_queue": "UPDATE solid_queue_scheduled_executions SET queue_name = 'forgotten'",
    "symfony_messenger": "UPDATE messenger_messages SET queue_name = 'forgotten' WHERE delivered_at IS NULL",
    "tasks": "UPDATE tasks SET name = 'forgotten' WHERE status = 'queued'"}


@scenario(lambda source, _: "its queues have partitions of their own, between which no job moves" if source.kind == "pg_boss" else None,
          ci=["graphile_worker", "laravel", "river", "tasks"], extended=True)
def named_queue_has_no_worker(site):
    site.supervise(attach=(*WAITING, "--queue-column", "name") if site.kind == "tasks" else ())
    site.hold("worker", "first")
    site.add("next")
    if site.source.is_table:  # an edit of the running job would make it unknown
        site.sql(f"{DUE[site.kind]} WHERE {MOVE[site.kind].rpartition('WHERE')[2]}".format(now="now() - interval '1 day'"))
    else:
        make_due(site, "-1 day")
    site.db.rows(MOVE[site.kind])
    if site.kind == "db_scheduler":  # the task's name is part of the key
        site.ids["next"] = "(forgotten,next)"
    level = "fail" if site.source.has_trigger or not site.source.is_table else "warn"
    found = [each["subject"] for check, each in checks(site, level, "--max-wait", "1h").items() if check.startswith("waiting")]
    site.same(found, ["forgotten"], "a take in another queue hides no stall")


@scenario(needs_trigger, only("tasks", because="the rules of witnesses do not depend on the source"), ci=["tasks"], extended=True)
def each_worker_has_its_own_login(site):
    site.supervise()
    workers = []
    for name in ("a", "b"):
        role = f"{site.database}_{name}"
        site.admin.rows(f"CREATE USER {role} IN ROLE app")
        url = site.environment["DATABASE_URL"].replace("//app@", f"//{role}@")
        workers.append(site.hold(name, name, options=("--presume-dead", "12s"), host=name, DATABASE_URL=url, QL3_DSN=url))
        site.await_renewal(workers[-1])
    site.ok("no_witness" in checks(site, "warn") and "protected" not in checks(site, "ok"), "doctor says beforehand that none has a witness")
    workers[0].vanish()
    found = until(lambda: checks(site, "fail").get("recovery_overdue"), "the failure", pause=2)
    site.same(found["subject"], "a", "and fails once the promised time has passed")
