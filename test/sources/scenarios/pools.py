"""A child of a forking pool dies while its parent and its wrapper live."""

import signal
import sys
from pathlib import Path

from suite import PROGRAM, only, scenario, send, until
from suite.site import Worker
from tap import DEADLINE
from wrapped_queue import INSTALLED

POOL = Path(__file__).parents[1] / "suite/pool_worker.py"
WRAPPER = (PROGRAM, "--log-level", "debug", "run", "--no-freeze", "--lease", "12s", "--")
BOTH_SESSIONS = "sessions of the worker's processes: 2"
FORKS = "pool_worker.py needs the queue's statements"
FAIL_CLAIMS = """
    WITH claims AS (DELETE FROM solid_queue_claimed_executions
                     WHERE process_id IN (SELECT id FROM solid_queue_processes WHERE pid = %(pid)s) RETURNING job_id)
    INSERT INTO solid_queue_failed_executions (job_id, error, created_at)
    SELECT job_id, '{"exception_class":"SolidQueue::Processes::ProcessExitError","message":"Process pid=' || %(pid)s
                   || ' exited unexpectedly. Received unhandled signal 9.","backtrace":null}', localtimestamp FROM claims"""


def start_pool(site, children, **environment):
    source = site.source
    if site.kind == "solid_queue":
        environment["ON_KILL"] = FAIL_CLAIMS
    take = source.take.replace("SET status = 'running',", "SET status = 'running', pid = %(pid)s,") if has_pid_column(site) else source.take
    pool = site.start(*WRAPPER, sys.executable, POOL, str(children), take, source.name_of,
                      source.finish, kind=Worker, WORKER="pool", QL3_DSN=site.environment["DATABASE_URL"], **environment)
    until(lambda: site.incarnation(pool, "hides_children OR children IS NOT NULL"), "the wrapper to see the pool")
    return pool


def start_celery(site, *jobs, **environment):
    celery = INSTALLED / "celery/worker"
    site.execute(celery, "add", *site.add(*jobs))
    return site.start(*WRAPPER, celery, "work", kind=Worker, WORKER="celery", **environment)


def has_pid_column(site):
    return site.db.value("SELECT count(*) FROM pg_attribute WHERE attrelid = to_regclass('tasks') AND attname = 'pid'") == 1


def supervise_with_pids(site):
    if site.kind != "tasks":
        return site.supervise()
    site.sql("ALTER TABLE tasks ADD pid integer")
    return site.supervise(attach=("--pid", "pid"))


def pid_of(site, job):
    until(lambda: site.starts(job), f"{job} to start")
    return int(site.starts(job)[-1].partition("/")[2])


def kill_children(site, pool, *pids):
    until(lambda: site.incarnation(pool, f"children @> ARRAY{list(pids)}"), "the wrapper to see the children")
    send(pids, signal.SIGKILL)


def lines_of(site, name):
    path = site.folder / name
    return len(path.read_text().split()) if path.exists() else 0


@scenario(only("tasks", "tasks_no_trigger", "solid_queue", because=FORKS + ", and a job that names its PID"), ci=["tasks", "solid_queue"], no_watcher=True)
def named_child_is_recovered(site):
    supervise_with_pids(site)
    site.add("lost", "kept")
    pool = start_pool(site, 2)
    victim, _ = pid_of(site, "lost"), pid_of(site, "kept")
    kill_children(site, pool, victim)
    until(lambda: len(site.starts("lost")) == 2, "the job to run again")
    site.supervisor.expect("the job's process exited")
    site.same(len(site.starts("kept")), 1, "the job of the other child runs once")
    site.ok("child processes" not in site.ql3("doctor", codes=None), "doctor states no limit")


@scenario(only("tasks", "solid_queue", because=FORKS + ", and a job that names its PID"), no_watcher=True)
def subprocess_outlives_named_child(site):
    supervise_with_pids(site)
    site.add("job")
    pool = start_pool(site, 1, DELEGATE="1")
    named = pid_of(site, "job")
    until(lambda: lines_of(site, "delegate"), "the subprocess")
    delegate = int((site.folder / "delegate").read_text())
    until(lambda: site.incarnation(pool, f"{named} = ANY (children)"), "the wrapper to see the child")
    send([named], signal.SIGKILL)
    if site.kind == "solid_queue":
        site.await_state("job", "failed")
        until(lambda: site.incarnation(pool, f"{named} <> ALL (children)"), "the wrapper to miss the child")
        site.same((site.state("job"), site.listed("job", "incarnation_state")), ("failed", None), "Solid Queue's failure stands")
    else:
        until(lambda: site.listed("job", "incarnation_state") == ("child_missing",), "the source to doubt the job")
    site.same(len(site.starts("job")), 1, "the job is not requeued while the subprocess lives")
    send([delegate], signal.SIGKILL)
    site.ok(until(lambda: len(site.starts("job")) == 2, "the job to run again"), "but once that has ended too")


@scenario(only("tasks", because="only --table records the session that took a job"), no_watcher=True)
def unnamed_child_needs_attention(site):
    site.supervise()
    site.add("lost", "kept")
    pool = start_pool(site, 2)
    victim, _ = pid_of(site, "lost"), pid_of(site, "kept")
    pool.expect(BOTH_SESSIONS)
    send([victim], signal.SIGKILL)
    until(lambda: site.listed("lost", "incarnation_state") == ("child_missing",), "the source to doubt the job")
    until(lambda: "1 unknown job" in site.ql3("status"), "the job to be unknown")
    site.has(site.ql3("status", "--check", codes=(1,)), "--stop-worker", "status suggests a stop")
    site.same((site.listed("kept", "incarnation_state"), site.state("lost")), (("running",), "running"),
              "the other job stays alive, and nothing is requeued")
    site.same(site.stop_worker("lost", "0s").wait(DEADLINE), 0, "the stop succeeds")
    site.await_state("lost", "waiting")


@scenario(only("tasks", "solid_queue", because=FORKS + ", and a source that uses the wrapper's reports"), extended=True)
def recycling_is_no_alarm(site):
    site.supervise()
    site.add("long")
    start_pool(site, 3, RECYCLE="1")
    states = set()

    def has_recycled():
        has_reports = site.db.value(f"SELECT count(*) >= 4 FROM {site.own('child_exits')}")
        states.add(site.listed("long", "incarnation_state"))
        return has_reports and lines_of(site, "recycled") >= 6 and lines_of(site, "subprocesses") >= 3

    pid_of(site, "long")
    until(has_recycled, "the wrapper to report that idle children and subprocesses have ended")
    site.same((states, len(site.starts("long"))), ({("running",)}, 1), "the job stays alive")


@scenario(only("tasks", "oban", because=FORKS + ", and a job that names no PID"), extended=True)
def limit_of_pools_is_stated(site):
    site.supervise()
    pool = start_pool(site, 2)
    for command in ("status", "doctor"):
        site.has(site.ql3(command, codes=(0,)), "the job of a child that dies may still be shown as alive", f"{command} states the limit")
    site.has(site.ql3("status"), f"{site.incarnation(pool, 'host')}: runs child processes", "status names the worker")


# A resolver that forks, as Erlang's does, and two copies of git that each read from another service.
HELPERS = """
import os, socket, subprocess, sys
service = socket.create_server(("127.0.0.1", 0))
service.set_inheritable(True)
subprocess.Popen(["sh", "-c", "(sleep 600; :) & wait"])
for _ in range(2):
    connection = socket.create_connection(service.getsockname())
    subprocess.Popen(["git", "hash-object", "--stdin"], stdin=connection)
os.execv(sys.executable, [sys.executable, *sys.argv[1:]])
"""


@scenario(only("tasks", "oban", because=FORKS + ", and a job that names no PID"), ci=["oban"], no_watcher=True)
def helpers_are_no_pool(site):
    site.supervise()
    worker = site.start(*WRAPPER, sys.executable, "-c", HELPERS, "-c", "import time; time.sleep(600)", kind=Worker,
                        WORKER="helpers", QL3_DSN=site.environment["DATABASE_URL"])
    until(lambda: site.incarnation(worker, "renewed_at > started_at + interval '6 s'"), "several scans of the worker's processes")
    site.same(site.incarnation(worker, "hides_children"), False, "the wrapper reports no pool")


@scenario(only("tasks", because="Celery's tasks keep their state in a table of the application"), no_watcher=True)
def celery_child_with_pid(site):
    supervise_with_pids(site)
    pool = start_celery(site, "lost", "kept", NAMES_PID="1")
    victim, _ = pid_of(site, "lost"), pid_of(site, "kept")
    until(lambda: site.incarnation(pool, f"{victim} = ANY (children)"), "the wrapper to see the pool")
    send([victim], signal.SIGKILL)
    site.await_state("lost", "waiting")
    site.finish("kept")
    site.same((len(site.starts("kept")), pool.poll()), (1, None), "only the killed child's job is requeued, and the worker keeps running")


@scenario(only("tasks", because="Celery's tasks keep their state in a table of the application"), extended=True)
def celery_child_without_pid(site):
    site.supervise()
    pool = start_celery(site, "lost", "kept")
    victim, _ = pid_of(site, "lost"), pid_of(site, "kept")
    pool.expect(BOTH_SESSIONS)
    send([victim], signal.SIGKILL)
    until(lambda: site.listed("lost", "incarnation_state") == ("child_missing",), "the source to doubt the job")
    until(lambda: "1 unknown job" in site.ql3("status"), "the job to be unknown")
    site.same((site.listed("lost", "incarnation_state"), site.listed("kept", "incarnation_state")), (("child_missing",), ("running",)),
              "only the killed child's job needs attention")
