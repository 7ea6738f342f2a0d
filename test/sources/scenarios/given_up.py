"""A job that ql3 has failed is reported until it is retried."""

import concurrent.futures
import datetime
import re
import signal

from release import build_cli
from suite import needs_cli, needs_failed_state, only, scenario, send, until
from wrapped_queue import INSTALLED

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


def level(site, *options):
    return next(each["level"] for each in site.json("doctor", *options, codes=(0, 1))["findings"] if each["check"] == "given_up")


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
    until(lambda: level(site, "--max-wait", "1s") == "warn", "the end of a short --max-wait")
    site.same([level(site), level(site, "--max-wait", "1h")], ["warn", "fail"], "it fails only for the time of an explicit --max-wait")
    site.ql3("status", "--check", "--max-wait", "1h", codes=(1,))
    site.sql(RETRIES[site.kind], id=retried)
    if site.kind != "tasks":
        site.same(list(failures(site)), [left], "a job that has left the failed state is not listed")
    site.hold("heir", "retried")
    site.same(list(failures(site)), [left], "a job that runs again is not listed")
    site.finish("retried")
    site.same(list(failures(site)), [left], "nor once it has finished")
    if site.source.is_table and site.source.has_trigger:
        site.db.rows(f"CREATE OR REPLACE FUNCTION {site.own('spared_records')}() RETURNS integer LANGUAGE sql AS 'SELECT 0'")
    if site.kind == "tasks":
        site.db.rows(f"SELECT {site.own('prune_batch')}(true, false)")
        site.sql("DELETE FROM tasks WHERE id = %(id)s", id=retried)
    site.db.rows(f"SELECT {site.own('prune_batch')}(true, false)")
    site.same(list(failures(site)), [left], "nor after pruning")
    del site.ids["retried"]  # the comparison with the truth would take its retry for a requeue


@scenario(needs_failed_state, lambda source, _: "a plain table has no failed state" if source.kind == "tasks" else None, no_watcher=True, extended=True)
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
    site.sql("UPDATE oban_jobs SET state = 'completed' WHERE id <> %(id)s", id=oldest)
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


@scenario(only("tasks_no_trigger", because="elsewhere, no pruning deletes the evidence of a retry"), extended=True)
def pruning_during_a_report_revives_no_failure(site):
    left, retried = give_up(site, "left", "retried")
    site.hold("heir", "kept")
    # An attempt that was too short for any check to see.
    site.sql("""UPDATE tasks SET status = 'done', locked_by = (SELECT locked_by FROM tasks WHERE name = 'kept'), locked_at = now()
                 WHERE id = %(id)s""", id=retried)
    definition = site.db.value("SELECT pg_get_functiondef(%s::regprocedure)", site.own("job_rows(boolean, text[])"))
    gate = "WHILE current_query() ~ 'next_worker IS NULL' AND NOT pg_try_advisory_xact_lock(1) LOOP PERFORM pg_sleep(0.05); END LOOP"
    site.db.rows(definition.replace("BEGIN", f"BEGIN {gate};", 1))
    site.db.rows("SELECT pg_advisory_lock(1)")
    with concurrent.futures.ThreadPoolExecutor() as pool:
        listed = pool.submit(failures, site)
        until(lambda: site.admin.rows("SELECT pid FROM pg_stat_activity WHERE wait_event = 'PgSleep' AND datname = current_database()"), "doctor's read")
        site.db.rows(f"SELECT {site.own('prune_batch')}(true, false)")
        site.db.rows("SELECT pg_advisory_unlock(1)")
        site.same(list(listed.result()), [left], "the retried job is not listed")
    del site.ids["retried"]


# How an application withdraws the running job %(id)s.
KEYED = "UPDATE graphile_worker._private_jobs SET key = id WHERE id = %(id)s;"
WITHDRAWALS = {
    "graphile_worker": {"replaced": KEYED + "SELECT graphile_worker.add_job('job', job_key := %(id)s, run_at := now() + interval '1 day')",
                        "removed": KEYED + "SELECT graphile_worker.remove_job(%(id)s)"},
    "procrastinate": {"aborted": "SELECT procrastinate_cancel_job_v1(%(id)s, true, false)",
                      "replaced": """UPDATE procrastinate_jobs SET queueing_lock = 'sync' WHERE id = %(id)s;
                                     INSERT INTO procrastinate_jobs (queue_name, task_name, args, queueing_lock, scheduled_at)
                                     SELECT queue_name, task_name, args, 'sync', now() + interval '1 day'
                                       FROM procrastinate_jobs WHERE id = %(id)s"""},
    "river": {"aborted": "UPDATE river_job SET metadata = jsonb_build_object('cancel_attempted_at', now()) WHERE id = %(id)s"}}


def can_withdraw(source, _):
    return None if source.kind in WITHDRAWALS else "a cancellation ends the running state at once"


def withdraw_and_kill(site, others_state):
    withdrawals = WITHDRAWALS[site.kind]
    victim = site.hold("victim", "other", *withdrawals)
    send(victim.tree()[2:3], signal.SIGSTOP)  # or the worker itself would end an aborted job
    for job, statement in withdrawals.items():
        site.sql(statement, id=site.ids[job])
    victim.kill()
    site.await_state("other", others_state)
    for job in withdrawals:
        site.await_state(job, "failed")


def check_no_advice(site):
    for job in WITHDRAWALS[site.kind]:
        said = site.ql3("explain", site.kind, site.ids[job])
        site.ok("the application had" in said and "To retry" not in said, f"the {job} job gets no advice", said)


@scenario(can_withdraw, ci=["graphile_worker"], no_watcher=True)
def withdrawn_job_is_not_given_up(site):
    site.supervise()
    withdraw_and_kill(site, "waiting")
    check_no_advice(site)
    site.same(failures(site), {}, "and no finding")


@scenario(can_withdraw, no_watcher=True, extended=True)
def withdrawn_job_at_its_limit(site):
    site.supervise(attach=("--max-deaths", "1"))
    withdraw_and_kill(site, "failed")
    check_no_advice(site)
    site.same(list(failures(site)), [site.ids["other"]], "only the worker's other job is given up")


@scenario(needs_cli("92c2d549"), can_withdraw, only("no_watcher", because="the upgrade is the same in every mode"), no_watcher=True, extended=True)
def job_was_withdrawn_before_the_upgrade(site):
    if site.kind == "procrastinate":
        # The preset of 1.8.0 needs a retry that raises the conflict with a waiting job, as it does before Procrastinate 3.12.
        schema = (INSTALLED / "procrastinate_3_4/procrastinate/sql/schema.sql").read_text()
        site.db.rows("CREATE OR REPLACE " + re.search(r"FUNCTION procrastinate_retry_job_v2\(.*?\n\$\$;", schema, re.DOTALL)[0])
    released = build_cli("92c2d549")
    site.execute(released, "setup", "--yes", *site.source.watch_options, "--max-deaths", "2")
    site.stand_by(program=released)
    site.hold("first", "other").kill()
    site.await_state("other", "waiting")
    withdraw_and_kill(site, "failed")
    site.set_up()
    site.same(list(failures(site)), [site.ids["other"]], "only the job that its deaths have failed is given up")


@scenario(only("graphile_worker", because="no other queue replaces a failed job"), no_watcher=True)
def job_is_replaced_after_its_failure(site):
    left, replaced = give_up(site, "left", "replaced")
    site.sql(WITHDRAWALS[site.kind]["replaced"], id=replaced)
    site.same([list(failures(site)), "To retry" in site.ql3("explain", site.kind, replaced)], [[left], False], "that ends the finding and the advice")


@scenario(only("graphile_worker", because="no other queue appends to a job"), no_watcher=True)
def lost_batch_is_given_up(site):
    site.supervise()
    victim = site.hold("victim", "batch")
    site.sql("UPDATE graphile_worker._private_jobs SET payload = json_build_array(payload) WHERE id = %(id)s", id=site.ids["batch"])
    site.sql(WITHDRAWALS[site.kind]["replaced"], id=site.ids["batch"])
    victim.kill()
    site.await_state("batch", "failed")
    site.same([list(failures(site)), "To retry" in site.ql3("explain", site.kind, site.ids["batch"])], [[site.ids["batch"]], True],
              "the next batch of its key lacks its items, and so does not replace it")


@scenario(only("oban", "oban_no_trigger", "pg_boss", because="the queue keeps a failed job for more than a day"), ci=["oban"], no_watcher=True)
def pruning_ends_no_finding(site):
    pruned, retried = give_up(site, "pruned", "retried")
    site.sql(RETRIES[site.kind], id=retried)
    site.hold("heir", "retried")
    site.finish("retried")
    site.sql(f"DELETE FROM {site.source.table} WHERE id::text IN %(ids)s", ids=(pruned, retried) if site.source.has_trigger else (pruned,))
    if site.kind == "pg_boss":
        site.same(failures(site), {}, "a deletion within the queue's retention is the application's")
        site.sql(f"UPDATE pgboss.queue SET deletion_seconds = 60; UPDATE {site.own('deaths')} SET died_at = died_at - interval '2 min'")
    site.same(list(failures(site)), [pruned], "a pruned job stays listed, unless it was retried")
    said = site.ql3("explain", site.kind, pruned)
    site.ok("has been deleted" in said and "To retry" not in said, "no retry is advised for its missing row", said)
    site.ids.clear()  # the comparison with the truth would take them for finished
