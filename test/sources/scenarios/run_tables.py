"""Setups in which a tagged session does not make a worker protected: a log of runs and an API server."""

import re
import shlex
import sys
from pathlib import Path

from incident import scrape_text
from suite import needs_trigger, only, scenario, until
from suite.sessions import SessionWorker
from suite.site import Worker
from tap import DEADLINE, ROOT
from wrapped import PROGRAM

from scenarios.doctor import supervise
from scenarios.findings import checks

own_table = only("tasks", because="only a table of the application's own can have this shape")
RUN = (PROGRAM, "run", "--no-freeze", "--lease", "6s")
# Executes the job $1, after the statement $2 if there is one.
EXECUTOR = """
import os, sys, time, psycopg2
if sys.argv[2:]:
    db = psycopg2.connect(os.environ["DATABASE_URL"])
    db.autocommit = True
    db.cursor().execute(sys.argv[2])
while True:
    with open(sys.argv[1], "a") as log:
        log.write(os.environ["WORKER"] + "\\n")
    time.sleep(0.1)
"""


def wrap(site, name, *command):
    worker = site.outcome.workers[name] = site.start(*RUN, "--", *command, kind=Worker, WORKER=name)
    return worker


def attach_as_in_the_guide(site, option):
    """Applies the guide's command that has this option, with its --then."""
    page = Path(ROOT, "docs/2-deploy/own-table.md").read_text(encoding="utf-8")
    words = " ".join(re.search(pattern, page, re.M)[1] for pattern in (rf"^    ql3 setup --table runs (.*{option}.*)", r"^    (--then .*)"))
    site.db.rows("CREATE TABLE run_states (run_id int, status text)")
    site.attach("--requeue", "", "--fail-when", "", *shlex.split(words), *(("--install-only",) if site.mode == "watch" else ()))


@scenario(own_table)
def log_of_runs(site):
    def begin(job):
        worker = wrap(site, job, sys.executable, "-c", EXECUTOR, job, f"INSERT INTO tasks (name, status) VALUES ('{job}', 'running')")
        site.await_start(job, job)
        site.ids[job] = str(site.sql(site.source.find, name=job)[0][0])
        return worker

    site.supervise()
    session = SessionWorker(site)
    session.db.rows("INSERT INTO tasks (name, status) VALUES ('early', 'running'); UPDATE tasks SET status = 'done'")
    site.db.rows(f"SELECT {site.own('prune')}()")
    site.has(checks(site, "fail")["inserted_running"]["fix"], "--inserter-runs", "between two runs, doctor fails and names the option")
    session.die()
    attach_as_in_the_guide(site, "--inserter-runs")
    killed, hung, _ = (begin(job) for job in ("killed", "hung", "other"))
    killed.kill()
    site.await_state("killed", "failed")
    site.same(site.db.rows("TABLE run_states"), [(int(site.ids["killed"]), "failed")], "a killed run is closed in both tables")
    site.ql3("requeue", site.kind, site.ids["hung"], "--force", "--reason", "it hangs", "--yes")
    hung.wait(DEADLINE)
    site.same([site.state("hung"), site.state("other")], ["failed", "running"], "an operator closes one run, with exit status 0")
    site.ok("waiting_unchecked" not in checks(site, "warn"), "nothing warns about waiting jobs")


@scenario(own_table)
def api_server_writes_the_rows(site):
    site.db.rows("ALTER TABLE tasks ADD worker text, ADD started_at timestamptz")
    site.supervise()
    site.add("early", "killed", "other")
    api = SessionWorker(site, wrapped=False)
    api.take("early")
    api.finish("early")
    site.has(checks(site, "fail")["no_wrapper"]["fix"], "--worker", "the advice covers a process that only records jobs")
    site.db.rows("DELETE FROM tasks WHERE name = 'early'")
    attach_as_in_the_guide(site, "--worker")
    for job in "killed", "other":
        worker = wrap(site, job, sys.executable, "-c", EXECUTOR, job)
        site.await_renewal(worker)
        api.db.rows("UPDATE tasks SET status = 'running', worker = %s, started_at = now() WHERE name = %s",
                    site.incarnation(worker, "left(id, 20)"), job)
    api.db.connection.close()
    site.outcome.workers["killed"].kill()
    site.await_state("killed", "failed")
    site.same(site.state("other"), "running", "a dead worker's run is closed, and the server's end closes none")


@scenario(only("tasks_no_trigger", because="only there does another process record a job's result"))
def launcher_records_the_result(site):
    site.supervise()
    site.attach("--result-wait", "1h", *(("--install-only",) if site.mode == "watch" else ()))
    site.add("finished", "killed")
    workers = {job: wrap(site, job, "sh", "-c", f"echo {job} >{job}; until [ -e {job}.finish ]; do sleep 0.1; done") for job in site.ids}
    for job, worker in workers.items():
        site.await_renewal(worker)
        site.db.rows("UPDATE tasks SET status = 'running', locked_by = %s, locked_at = now() WHERE name = %s",
                     site.incarnation(worker, "left(id, 20)"), job)
    (site.folder / "finished.finish").touch()
    workers["finished"].wait(DEADLINE)
    workers["killed"].kill()
    site.await_state("killed", "waiting")
    until(lambda: re.search(r'state="awaits_result"\} 1', scrape_text(site.supervisor.output())), "the metric", pause=1)
    site.has(scrape_text(site.supervisor.output()), 'state="unknown"} 0', "no alert fires")
    site.ql3("status", "--check", codes=(0,))
    site.same((site.state("finished"), checks(site, "fail")), ("running", {}), "the finished job is left alone, and fails no check")
    site.db.rows("UPDATE tasks SET status = 'done' WHERE name = 'finished'")


@scenario(needs_trigger, ci=["graphile_worker", "river", "tasks"], extended=True)
def busy_worker_and_none(site):
    supervise(site)
    worker = site.hold("worker", "long")
    site.add("next")
    if site.kind != "pgqueuer":  # its jobs do not count as waiting while their entrypoint has a running one
        until(lambda: "backlog" in checks(site, "warn", "--max-wait", "1s"), "the warning", pause=2)
    site.ok("waiting" not in checks(site, "fail", "--max-wait", "1s"), "a busy worker's queue is only a backlog")
    site.finish("long", "next")
    worker.kill()
    site.ok(until(lambda: "no_worker" in checks(site, "warn"), "the warning", pause=1), "doctor warns when the last worker has gone")


@scenario(own_table, no_watcher=True)
def retries_as_new_rows_keep_crashing(site):
    def begin(job):
        worker = SessionWorker(site)
        site.add(job)
        worker.take(job)
        return worker

    site.supervise()
    site.attach("--requeue", "", "--fail-when", "", *["--install-only"] * (site.mode != "supervise"))
    together = [begin(f"together {number}") for number in range(5)]
    for worker in together:
        worker.die()
    for job in site.ids:
        site.await_state(job, "failed")
    for number in range(4):
        site.ok("repeated_crashes" not in checks(site, "warn"), f"simultaneous deaths and {number} later ones are no warning")
        begin(f"retry {number}").die()
        site.await_state(f"retry {number}", "failed")
    site.has(until(lambda: checks(site, "warn").get("repeated_crashes"), "the warning")["text"], "5 have crashed", "five in succession are")
    if site.mode == "no_watcher":
        for evidence in '{"shutdown": true}', '{"ended": "presumed"}':
            [history] = site.db.rows("SELECT oid::regclass::text FROM pg_class WHERE relname = 'ql3_watch_history' AND relkind = 'r'")[0]
            site.db.rows(f"UPDATE {history} SET evidence = evidence - 'shutdown' || %s WHERE id = %s", evidence, site.ids["retry 1"])
            site.ok("repeated_crashes" not in checks(site, "warn"), f"a death with {evidence} does not count")
