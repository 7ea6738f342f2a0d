"""ql3 doctor and ql3 status see jobs that no worker takes, workers that are not protected, and the true age of a job."""

import json
import re
import shlex

from suite import needs_trigger, only, scenario, until

DUE = {  # makes every waiting job due at now() + %(shift)s
    "graphile_worker": "UPDATE graphile_worker._private_jobs SET run_at = {now}",
    "oban": "UPDATE oban_jobs SET scheduled_at = timezone('UTC', {now})",
    "pg_boss": "UPDATE pgboss.job SET start_after = {now}, created_on = least(created_on, {now})",
    "procrastinate": "UPDATE procrastinate_jobs SET scheduled_at = {now}",
    "river": "UPDATE river_job SET scheduled_at = {now}",
    "solid_queue": """WITH ready AS (DELETE FROM solid_queue_ready_executions RETURNING job_id)
                      INSERT INTO solid_queue_scheduled_executions (job_id, queue_name, created_at, scheduled_at)
                      SELECT job_id, 'default', localtimestamp, localtimestamp FROM ready;
                      UPDATE solid_queue_scheduled_executions SET scheduled_at = timezone('UTC', {now})""",
    "db_scheduler": "UPDATE scheduled_tasks SET execution_time = {now}",
    "delayed_job": "UPDATE delayed_jobs SET run_at = timezone('UTC', {now})",
    "django_tasks_db": "UPDATE django_tasks_database_dbtaskresult SET run_after = {now}, enqueued_at = least(enqueued_at, {now})",
    "laravel": "UPDATE jobs SET available_at = extract(epoch FROM {now})",
    "pgqueuer": "UPDATE pgqueuer SET execute_after = {now}",
    "symfony_messenger": "UPDATE messenger_messages SET available_at = timezone('UTC', {now})",
    "tasks": "UPDATE tasks SET run_at = {now}"}
PAUSE = {
    "graphile_worker": """INSERT INTO graphile_worker._private_job_queues (queue_name, locked_at, locked_by) VALUES ('q', now(), 'x');
                          UPDATE graphile_worker._private_jobs SET job_queue_id = (SELECT id FROM graphile_worker._private_job_queues)""",
    "oban": """CREATE TABLE oban_producers AS SELECT 'default' AS queue, '{"paused": true}'::jsonb AS meta""",
    "pg_boss": "UPDATE pgboss.queue SET paused_on = now()",
    "procrastinate": """UPDATE procrastinate_jobs SET lock = 'one';
                        INSERT INTO procrastinate_jobs (queue_name, task_name, lock, priority, scheduled_at)
                        VALUES ('default', 'job', 'one', 9, now() + interval '1 day')""",
    "river": "INSERT INTO river_queue (name, updated_at, paused_at) VALUES ('default', now(), now())",
    "solid_queue": "CREATE TABLE solid_queue_pauses AS SELECT 'default' AS queue_name",
    "tasks": "UPDATE tasks SET priority = -1"}
WAITING = ("--waiting", "status = 'queued' AND priority >= 0", "--due", "run_at")


def make_due(site, shift):
    site.sql(DUE[site.kind].format(now="now() + %(shift)s::interval"), shift=shift)


def supervise(site):
    site.supervise(attach=WAITING if site.kind == "tasks" else ())
    until(lambda: "no_watcher" not in failures(site), "the watcher's first report")


def failures(site, *words):
    return {each["check"] for each in site.json("doctor", *words, codes=(0, 1))["findings"] if each["level"] == "fail"}


def waiting(site, limit="1h"):
    """The count, the oldest wait in hours, and whether --check fails."""
    report = site.json("status", "--check", "--max-wait", limit, codes=(0, 1))
    jobs = report["jobs"][0]
    return jobs["waiting"], jobs["oldest_wait_seconds"] // 3600, site.processes[-1].returncode == 1


@scenario(ci=["graphile_worker", "oban", "pg_boss", "procrastinate", "river", "solid_queue", "tasks"], no_watcher=True)
def waiting_jobs(site):
    site.outcome.excused.add("running_never_matched")  # the rows are changed, and no worker takes one
    site.add("a", "b")
    supervise(site)
    site.same(waiting(site), (2, 0, False), "new jobs are counted, and are no failure")
    make_due(site, "1 day")
    site.same(waiting(site), (0, 0, False), "scheduled jobs do not wait")
    make_due(site, "-24.5 hours")
    site.same((waiting(site), failures(site)), ((2, 24, True), {"waiting"}), "jobs that no worker takes fail status and doctor")
    site.ql3("status", "--check")
    if site.kind in PAUSE:
        site.db.rows(PAUSE[site.kind])
        site.same(waiting(site), (0, 0, False), "jobs that the queue holds back do not wait")


def is_detected(source, _):
    return "a table of the user's own is found only once it is attached" if source.kind == "tasks" else None


@scenario(is_detected, needs_trigger, only("supervise", because="no supervisor runs yet"), extended=True)
def before_the_first_attach(site):
    site.add("a", "b")
    site.same(failures(site), {"not_set_up"}, "doctor can read a queue that is not set up")
    make_due(site, "-24.5 hours")
    site.same(failures(site), {"not_set_up", "waiting"}, "it reports jobs that no worker takes")
    site.work("worker", program=None)
    until(lambda: site.starts("a") or site.starts("b"), "a job to start")
    site.same(failures(site), {"not_set_up"}, "a backlog from which a job was taken is no failure")
    site.finish("a", "b")


def record_finishes(site):
    if site.kind == "solid_queue":  # the library does this by default, and the copy of its tables lacks the column
        site.db.rows("ALTER TABLE solid_queue_jobs ADD finished_at timestamp; UPDATE solid_queue_jobs SET finished_at = timezone('UTC', now())")


@scenario(no_watcher=True, extended=True)
def draining_backlog(site):
    """The worker is between two jobs, so only the trace of its last one shows that it works."""
    supervise(site)
    worker = site.hold("worker", "first")
    site.finish("first")
    record_finishes(site)
    worker.kill()
    site.add("next")
    make_due(site, "-24.5 hours")
    site.same(waiting(site), (1, 24, False), "a backlog from which a job was taken is no failure")
    site.ok(until(lambda: waiting(site, "1s")[2], "the limit"), "it is one once none was taken for --max-wait")


def waiting_findings(site):
    findings = site.json("doctor", "--max-wait", "1h", codes=(0, 1))["findings"]
    return [(each["level"], each["check"]) for each in findings if each["check"].startswith("waiting")]


@scenario(needs_trigger, ci=["solid_queue"], no_watcher=True, extended=True)
def draining_backlog_of_deleted_jobs(site):
    """As with Solid Queue's preserve_finished_jobs = false, or Procrastinate's delete_jobs."""
    supervise(site)
    worker = site.hold("worker", "first")
    site.finish("first")
    worker.kill()
    site.db.rows(f"DELETE FROM {'solid_queue_jobs' if site.kind == 'solid_queue' else site.source.table}; SELECT {site.own('prune')}()")
    until(lambda: site.db.value("SELECT sum(n_tup_del) FROM pg_stat_user_tables WHERE relid = %s::regclass"
                                " OR relid IN (SELECT relid FROM pg_partition_tree(%s))", *[site.source.table] * 2), "the statistics")
    site.add("next")
    make_due(site, "-24.5 hours")
    site.same(waiting(site), (1, 24, False), "a backlog is no failure after the job that was taken is gone")
    has_names = site.kind in ("oban", "pg_boss", "procrastinate", "river", "solid_queue")
    site.same(waiting_findings(site), [("warn", "waiting_unconfirmed") if has_names else ("ok", "waiting")],
              "doctor warns only if that job may have been of another queue")
    site.ok(until(lambda: waiting(site, "1s")[2], "the limit"), "it fails once no job at all was taken for --max-wait")


@scenario(only("oban", because="only Oban keeps a pause outside the database"), no_watcher=True, extended=True)
def pause_in_memory(site):
    site.add("a")
    supervise(site)
    make_due(site, "-24.5 hours")
    site.db.rows("CREATE TABLE oban_peers AS SELECT 'Oban' AS name, timezone('UTC', now()) + interval '1 hour' AS expires_at")
    site.same(waiting_findings(site), [("warn", "waiting_or_paused")], "while Oban runs, a backlog may be paused")
    site.has(site.ql3("status", "--check", "--max-wait", "1h", codes=(1,)), "may be paused", "status does not hide it")
    site.db.rows("UPDATE oban_peers SET expires_at = timezone('UTC', now())")
    site.same(waiting_findings(site), [("fail", "waiting")], "without a leader, it is a failure")


@scenario(ci=["procrastinate"], no_watcher=True)
def unwrapped_worker(site):
    if site.mode == "no_watcher":
        site.set_up()  # an idle wrapper on the worker's host would pass for its wrapper
    else:
        supervise(site)
    site.add("short")
    (site.folder / "short.finish").touch()
    worker = site.work("unwrapped", program=None, host="elsewhere")
    site.await_state("short", "done")
    site.same(until(lambda: failures(site), "the statistics"), {"no_wrapper"}, "a worker without a wrapper is found after its job has ended")
    worker.vanish()
    site.hold("wrapped", "long", host="elsewhere")
    site.ok(until(lambda: not failures(site), "the correction"), "it passes under ql3 run")


@scenario(only("db_scheduler_no_trigger", "delayed_job_no_trigger", because="a finished job leaves a row or a record"),
          ci=["delayed_job_no_trigger"], extended=True)
def unwrapped_worker_of_deleted_jobs(site):
    supervise(site)
    site.hold("wrapped", "long")
    site.hold("unwrapped", "seen", program=None, host="elsewhere")
    site.finish("long")
    until(lambda: site.db.value(f"SELECT count(*) FROM {site.own('deletions')} WHERE worker <> ''"), "the watcher's note")
    site.finish("seen")
    site.same(failures(site), {"no_wrapper"}, "beside a wrapped worker, an idle one without a wrapper is remembered")


@scenario(only("pg_boss", because="only its library replaces the tag and names the process"), ci=["pg_boss"], extended=True)
def library_replaces_the_tag(site):
    supervise(site)
    for job, host, level in ("far", "elsewhere", "fail"), ("near", None, "warn"):
        site.add(job)
        (site.folder / f"{job}.finish").touch()
        worker = site.work(job, "--no-freeze", host=host, tags_url=False)
        site.await_state(job, "done")
        found = [each for each in site.json("doctor", codes=(0, 1))["findings"] if each["check"] == "tag_overridden"]
        site.same([(each["level"], "--tag-url" in each["fix"]) for each in found], [(level, True)],
                  f"the replaced tag is a {level} for a worker that is {job} from the probe")
        worker.kill()
    site.hold("tagged", "long", host="elsewhere")
    site.ok(until(lambda: not failures(site), "the correction"), "it passes with --tag-url")


@scenario(needs_trigger, extended=True)
def stuck_before_setup(site):
    site.hold("old", "stuck", program=None, host="elsewhere").vanish()
    earlier = {"procrastinate": "UPDATE procrastinate_events SET at = at - interval '3 days'",
               "solid_queue": "UPDATE solid_queue_claimed_executions SET created_at = created_at - interval '3 days'",
               "delayed_job": "UPDATE delayed_jobs SET locked_at = locked_at - interval '3 days'",
               "django_tasks_db": "UPDATE django_tasks_database_dbtaskresult SET started_at = started_at - interval '3 days'",
               "laravel": "UPDATE jobs SET reserved_at = reserved_at - 3 * 86400",
               "symfony_messenger": "UPDATE messenger_messages SET delivered_at = delivered_at - interval '3 days'",
               "graphile_worker": "UPDATE graphile_worker._private_jobs SET locked_at = locked_at - interval '3 days'",
               "oban": "UPDATE oban_jobs SET attempted_at = attempted_at - interval '3 days'",
               "pg_boss": "UPDATE pgboss.job SET started_on = started_on - interval '3 days'",
               "river": "UPDATE river_job SET attempted_at = attempted_at - interval '3 days'"}.get(site.kind)
    if earlier:
        site.db.rows(earlier)
    supervise(site)
    (jobs,) = until(lambda: [each for each in site.json("status")["jobs"] if each["unknown"]], "the unknown job")
    age = jobs["oldest_age_seconds"]
    site.same(age and age // 86400, 3 if earlier else None, "its age is the queue's own, or none")
    site.same(failures(site), {"unprotected_jobs"}, "doctor reports it")
    if site.kind in ("procrastinate", "db_scheduler", "pgqueuer"):
        site.has(site.ql3("explain", site.source.preset, site.ids["stuck"]), "last heartbeat", "explain shows the queue's heartbeat")

    def selected(*words):
        said = site.ql3("--log-level", "error", "requeue", site.kind, *words, "--reason", "r", "--json", "--dry-run", codes=(0, 1))
        return len(json.loads(said.splitlines()[-1]))

    worker = jobs["oldest"][0]["queue_worker"] or jobs["oldest"][0]["worker"]
    site.same([selected("--older-than", "2d"), selected("--older-than", "4d"), selected("--worker", worker), selected("--worker", "x"),
               site.state("stuck")], [int(bool(earlier)), 0, 1, 0, "running"], "a preview selects by age and by worker")
    said = site.ql3("requeue", site.kind, "--older-than", "4d", "--dry-run", codes=(0, 1))
    site.same("1 job of unknown age" in said, not earlier, "it counts a job that may be older")
    (fix,) = [each["fix"] for each in site.json("doctor", codes=(1,))["findings"] if each["check"] == "unprotected_jobs"]
    advised = shlex.split(fix.partition(" run ql3 requeue ")[2])[1:-2]
    site.same(("not recorded" in advised, selected(*advised)), (False, 1), "doctor's advice selects the job by its ID or its worker")
    site.ql3("requeue", site.kind, "--unknown", "--reason", "stuck before the setup", "--yes")
    site.same(site.state("stuck"), "waiting", "--unknown requeues it")
    site.has(site.ql3("explain", site.kind, site.ids["stuck"]), "was recovered", "explain remembers that")


@scenario(lambda source, mode: "the test writes to the history, which ql3 watch keeps privately" if mode == "watch" else None, ci=["tasks"], extended=True)
def crash_loop_ends_with_its_job(site):
    """The history has two earlier deaths, because real ones would delay the job."""
    site.supervise(attach=WAITING if site.kind == "tasks" else ())
    site.hold("victim", "deadly").kill()
    site.await_state("deadly", "waiting")
    site.admin.rows("""INSERT INTO ql3.judgements OVERRIDING USER VALUE
                       SELECT (jsonb_populate_record(j, jsonb_build_object('run_id', 'earlier ' || n))).*
                         FROM ql3.judgements AS j, generate_series(1, 2) AS n WHERE result = 'concluded'""")
    site.has(site.ql3("status"), "in a crash loop", "three deaths are a crash loop")
    site.has(site.ql3("explain", site.kind, site.ids["deadly"], "--verbose"), "Details", "explain has its details with --verbose")
    site.hold("survivor", "deadly")
    site.finish("deadly")
    record_finishes(site)
    site.ok("crash loop" not in site.ql3("status"), "it ends when the job has finished")
    said = site.ql3("explain", site.kind, site.ids["deadly"])
    site.ok(re.search("has since finished|It is (completed|succeeded|finished|not running: status is (done|SUCCESSFUL))", said), "explain tells what became of the job", said)
    if site.kind == "river":
        site.has(said, "It is completed", "by the library's own state, if the row has one")


@scenario(only("tasks", because="the libraries always store a due time"), no_watcher=True)
def waiting_job_has_no_due_time(site):
    def warning():
        return [each["text"] for each in site.json("doctor", codes=(0, 1))["findings"] if each["check"] == "no_due_time"]

    site.outcome.excused.add("running_never_matched")
    supervise(site)
    site.add("dated", "undated", "held back")
    site.same(warning(), [], "jobs with a due time are no warning")
    site.sql("""ALTER TABLE tasks ALTER run_at DROP NOT NULL; UPDATE tasks SET run_at = NULL WHERE name <> 'dated';
                UPDATE tasks SET priority = -1 WHERE name = 'held back'""")
    site.has(warning()[0], "1 waiting job has no due time", "one without is")
    site.same(site.json("status", codes=(0, 1))["jobs"][0]["waiting"], 1, "and does not count as due")
    site.attach("--due", "coalesce(run_at, '2020-01-01')", *["--install-only"] * (site.mode != "supervise"))
    site.same([warning(), "waiting" in failures(site)], [[], True], "with the advice, it is due")


@scenario(only("tasks", "tasks_no_trigger", "river", because="a library's preset has notes of its own"), only("no_watcher", because="it is a text"),
          ci="all", no_watcher=True)
def own_sweep_and_resume_are_assumptions(site):
    said = site.ql3("setup", "--yes", *site.source.watch_options)
    site.set_up()
    site.await_renewal(site.hold("worker", "job"))
    verdict = until(lambda: (text := site.ql3("doctor", codes=(0, 1))) and "This assumes" in text and text, "a protected worker")
    site.same(["sweep of your own" in said, "Resuming:" in said, "your own timeouts" in verdict, "before resuming" in verdict],
              [site.kind == "tasks"] * 4, "the setup and doctor state them only for --table")
