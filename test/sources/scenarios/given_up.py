"""A job that ql3 has failed is reported until it is retried."""

import datetime

from suite import needs_failed_state, only, scenario

RETRIES = {
    "graphile_worker": "SELECT graphile_worker.reschedule_jobs(ARRAY[%(id)s::bigint], attempts := 0, run_at := now())",
    "oban": "UPDATE oban_jobs SET state = 'available', discarded_at = NULL WHERE id = %(id)s",
    "pg_boss": "UPDATE pgboss.job SET state = 'retry', completed_on = NULL, retry_limit = retry_limit + 1 WHERE id = %(id)s",
    "procrastinate": "SELECT procrastinate_retry_job_v2(%(id)s, now(), NULL, NULL, NULL)",
    "river": "UPDATE river_job SET state = 'available', finalized_at = NULL WHERE id = %(id)s",
    "solid_queue": """DELETE FROM solid_queue_failed_executions WHERE job_id = %(id)s;
                      INSERT INTO solid_queue_ready_executions (job_id, queue_name, created_at) VALUES (%(id)s, 'default', localtimestamp)""",
    "delayed_job": "UPDATE delayed_jobs SET failed_at = NULL WHERE id = %(id)s",
    "django_tasks_db": "UPDATE django_tasks_database_dbtaskresult SET status = 'READY' WHERE id = %(id)s",
    "pgqueuer": "UPDATE pgqueuer SET status = 'queued' WHERE id = %(id)s",
    "tasks": "UPDATE tasks SET status = 'queued' WHERE id = %(id)s",
}


def failures(site):
    findings = site.json("doctor", codes=(0, 1), PGTZ="Asia/Kathmandu")["findings"]
    assert all(each["check"] != "unreadable" for each in findings), findings
    return {job["id"]: job["failed_at"] for each in findings if each["check"] == "given_up" for job in each["jobs"]}


def give_up(site, *jobs):
    site.supervise(attach=("--max-deaths", "1"))
    for job in jobs:
        site.hold(f"victim_{job}", job).kill()
        site.await_state(job, "failed")
    return [site.ids[job] for job in jobs]


def retry_ends_the_finding(site):
    left, retried = give_up(site, "left", "retried")
    listed = failures(site)
    site.same(list(listed), [retried, left], "doctor lists the failed jobs, newest first")
    site.same(datetime.datetime.fromisoformat(listed[retried]), site.db.value(f"SELECT date_trunc('second', max(died_at)) FROM {site.own('deaths')}"),
              "with the time of the failure")
    site.sql(RETRIES[site.kind], id=retried)
    if site.kind != "tasks":
        site.same(list(failures(site)), [left], "a job that has left the failed state is not listed")
    site.hold("heir", "retried")
    site.same(list(failures(site)), [left], "a job that runs again is not listed")
    site.finish("retried")
    site.same(list(failures(site)), [left], "nor once it has finished")
    if site.kind == "tasks":
        site.db.rows(f"SELECT {site.own('prune_batch')}(true, false)")
        site.sql("DELETE FROM tasks WHERE id = %(id)s", id=retried)
    site.db.rows(f"SELECT {site.own('prune_batch')}(true, false)")
    site.same(list(failures(site)), [left], "nor after pruning")
    del site.ids["retried"]  # the comparison with the truth would take its retry for a requeue


@scenario(needs_failed_state, lambda source, _: "a plain table has no failed state" if source.kind == "tasks" else None, no_watcher=True)
def row_leaves_its_failed_state(site):
    retry_ends_the_finding(site)


@scenario(only("tasks", "tasks_no_trigger", because="a library has a failed state"), ci=["tasks"], no_watcher=True)
def failed_job_is_taken_again(site):
    retry_ends_the_finding(site)


@scenario(only("oban", because="the limit does not depend on the source"), no_watcher=True, extended=True)
def more_failures_than_are_listed(site):
    [oldest] = give_up(site, "oldest")
    site.db.rows(f"""WITH added AS (INSERT INTO oban_jobs (state) SELECT 'discarded' FROM generate_series(1, 1200) RETURNING id)
                     INSERT INTO {site.own('deaths')} SELECT id, 1, true, now() FROM added""")
    listed = failures(site)
    site.same([len(listed), oldest in listed], [1000, False], "--json lists the newest 1,000 jobs")
    lines = {tuple(line.split()) for line in site.ql3("doctor", "--verbose", codes=(0, 1)).splitlines()}
    site.ok(lines >= {(time, job) for job, time in listed.items()}, "and so does --verbose")
    site.sql("DELETE FROM oban_jobs WHERE id <> %(id)s", id=oldest)
    site.same(list(failures(site)), [oldest], "newer failures that have ended hide no older one")


@scenario(only("tasks", "tasks_no_trigger", because="a library has a failed state"), ci=["tasks"], no_watcher=True)
def new_condition_revives_no_failure(site):
    left, _ = give_up(site, "left", "retried")
    site.sql(RETRIES[site.kind], id=site.ids["retried"])
    site.hold("heir", "retried")
    site.finish("retried")
    site.ql3("setup", "--yes", "--kind", site.kind, "--running", "status IN ('running', 'starting')")
    site.same(list(failures(site)), [left], "a change of --running keeps the failed job, and lists none that was retried")
    del site.ids["retried"]
