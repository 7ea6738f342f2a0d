"""The worker ends while the wrapped command goes on, and healthy commands that look similar."""

import signal
import socket
import sys

from suite import PROGRAM, only, scenario, send, until
from suite.site import Worker
from wrapped import start_pooler

from scenarios.findings import checks

own_table = only("tasks", because="the rule does not depend on the source")
RUN = (PROGRAM, "run", "--presume-dead", "60s")
LOOP = ("sh", "-c", 'for WORKER in first second; do "$@"; done', "sh")
# A web server, or a job's step: keeps a connection for $1 seconds, and signs the job $2 meanwhile.
CLIENT = """
import os, sys, time, psycopg2
db, end = psycopg2.connect(os.environ["DATABASE_URL"]), time.monotonic() + float(sys.argv[1])
while time.monotonic() < end:
    with open(sys.argv[2], "a") as log:
        log.write(os.environ["WORKER"] + "\\n")
    time.sleep(0.1)
"""


def wrap(site, *command, **environment):
    worker = site.outcome.workers["first"] = site.start(*RUN, "--", *command, kind=Worker, WORKER="first", **environment)
    return worker


def await_renewals(site, worker, count):
    """One takes 2 s, and the wrapper scans its processes in between."""
    for _ in range(count):
        before = until(lambda: site.incarnation(worker, "renewed_at"), "the registration")
        until(lambda before=before: site.incarnation(worker, "renewed_at") > before, "a renewal")


def launch(site, *launcher, **environment):
    site.supervise()
    site.add("job", "other")
    worker = wrap(site, *launcher, *site.source.worker(2), **environment)
    site.await_start("first", "job", "other")
    await_renewals(site, worker, 5)  # on a busy host, the scan that finds it running 2 s later can take 5 s more
    site.ok("protected" in checks(site, "ok"), "before a death, the worker is protected")
    return worker


def states(site, *jobs):
    return [site.listed(job, "incarnation_state")[0] for job in jobs]


def replace_worker(site, **environment):
    worker = site.outcome.workers["second"] = launch(site, *LOOP, **environment)
    send(worker.tree()[3:], signal.SIGKILL)
    if site.kind == "solid_queue":  # its jobs name their process
        until(lambda: "second" in site.starts("job") + site.starts("other"), "the recovery")
        return
    site.add("new")
    site.await_start("second", "new")
    until(lambda: site.json("status")["jobs"][0]["unknown"] == 2, "the doubt", pause=1)
    site.same(states(site, "job", "other", "new"), ["child_missing", "child_missing", "running"], "only the earlier jobs are in doubt")
    site.ok("restarter" in checks(site, "warn") and "protected" not in checks(site, "ok"), "doctor warns")


@scenario(only("tasks", "tasks_no_trigger", "oban", "river", "river_no_trigger", "solid_queue", because="the other presets share River's rule"))
def worker_is_replaced(site):
    replace_worker(site)


@scenario(own_table)
def worker_is_replaced_behind_pgbouncer(site):
    with socket.create_server(("127.0.0.1", 0)) as free:
        port = free.getsockname()[1]
    start_pooler(site.server, add_host=True, user="app", tcp=port)
    url = f"postgresql://app@127.0.0.1:{port}/{site.database}"
    replace_worker(site, DATABASE_URL=url, QL3_DSN=url)


@scenario(own_table)
def worker_dies_beside_a_web_server(site):
    worker = launch(site, "sh", "-c", '"$@" & exec "$PYTHON" -c "$CLIENT" 600 web', "sh", PYTHON=sys.executable, CLIENT=CLIENT)
    send(worker.tree()[3:], signal.SIGKILL)
    until(lambda: "process_ended" in checks(site, "warn"), "the warning", pause=1)
    site.ok("protected" not in checks(site, "ok"), "doctor warns")
    site.same(states(site, "job", "other"), ["running"] * 2, "the jobs stay alive, because the server has a connection too")


@scenario(own_table)
def script_runs_steps(site):
    """It waits for a migration, takes its job with psql, and runs the job's steps as programs."""
    site.supervise()
    site.add("job")
    script = """step() { "$PYTHON" -c "$CLIENT" "$@"; }
                step 8 migration; psql -X "$DATABASE_URL" -c "UPDATE tasks SET status = 'running'" -c "SELECT pg_sleep(1)"
                step 8 job; touch second; step 600 job"""
    worker = wrap(site, "sh", "-c", script, PYTHON=sys.executable, CLIENT=CLIENT)
    until((site.folder / "second").exists, "the second step")
    until(lambda: site.db.value(f"SELECT count(*) >= 2 FROM {site.own('lost_candidates')}"), "the reports of the ended programs")
    await_renewals(site, worker, 1)
    site.same(states(site, "job"), ["running"], "the job is alive")
    site.ok("protected" in checks(site, "ok"), "and its worker is protected")
