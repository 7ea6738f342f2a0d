"""--restart-stalled stops a worker that no longer fetches, and no other."""

import signal

from suite import only, scenario, until
from tap import DEADLINE
from wrapped import send

from scenarios.doctor import PAUSE, WAITING, make_due
from scenarios.findings import MOVE, checks

QUICK = ("--no-freeze", "--lease", "6s")
STOP = "took no due job within --restart-stalled"
SECONDS = 3
rules = only("tasks", because="this rule does not depend on the source")


def supervise(site, *options, limit=f"{SECONDS}s", shows_pauses=True):
    if site.kind == "oban" and shows_pauses:
        site.db.rows("CREATE TABLE oban_producers AS SELECT 'default' AS queue, '{}'::jsonb AS meta")
    if site.kind == "tasks":
        site.db.rows("ALTER TABLE tasks ADD lane text DEFAULT 'main'")
    table = (*WAITING, "--queue-column", "lane") if site.kind == "tasks" else ()
    site.supervise(*options, attach=("--restart-stalled", limit, *table))


def freeze(site, worker):
    """Stops the worker's processes between two of its transactions. Its wrapper keeps running."""
    def is_frozen():
        send(worker.tree()[2:], signal.SIGSTOP)
        if site.db.rows("SELECT 1 FROM pg_locks WHERE relation = %s::regclass AND mode <> 'AccessShareLock'"
                        " AND database = (SELECT oid FROM pg_database WHERE datname = current_database())", site.source.table):
            send(worker.tree()[2:], signal.SIGCONT)
            return False
        return True
    until(is_frozen, "a moment without a transaction", pause=0.2)


def stalled_worker(site, name):
    """A worker that has run one job, and takes no more."""
    worker = site.hold(name, f"{name}_first", options=QUICK)
    until(lambda: site.db.rows(f"SELECT 1 FROM {site.own('queue_takes')} WHERE worker = %s", site.incarnation(worker, "id")), "its note")
    site.finish(f"{name}_first")
    freeze(site, worker)
    return worker


def restarts(site):
    return site.db.value(f"SELECT count(*) FROM {site.own('stops')} WHERE stalled_queue IS NOT NULL")


def outlasts(site, worker, why):
    """Checks that no restart comes while the wrapper renews for longer than one would take."""
    before, end = restarts(site), site.db.value("SELECT now() + %s * interval '1 s'", SECONDS + 5)
    until(lambda: restarts(site) > before or site.incarnation(worker, "renewed_at") > end, "its renewals", pause=0.5)
    site.same(restarts(site), before, why)


def await_restart(site, worker):
    worker.expect(STOP)
    site.ok(worker.wait(DEADLINE) != 0, "the wrapper exits with a failure, so that its manager restarts it")


@scenario(ci=["graphile_worker", "tasks"], timed=True)
def worker_stops_fetching(site):
    supervise(site)
    worker = stalled_worker(site, "stalled")
    site.add("next")
    await_restart(site, worker)
    site.hold("successor", "next")
    site.supervisor.expect(STOP)
    events = until(lambda: site.audit("restart_worker"), "the audit event", pause=1)
    site.ok(len(events) == 1 and site.incarnation(worker, "id") in str(events), "the audit log names the worker once", events)
    site.ok("worker_restarted" in checks(site, "warn"), "doctor shows the restart")


@scenario(only("tasks", "river", because="only --table differs from the presets"), ci=["tasks"], timed=True, extended=True)
def worker_hangs_in_its_fetch(site):
    supervise(site)
    worker = stalled_worker(site, "stalled")
    empty, fetch = (site.connect(application_name=site.incarnation(worker, "left(id, 20)")) for _ in range(2))
    empty.rows(f"BEGIN; SELECT FROM {site.source.table} WHERE false FOR UPDATE")
    (job,) = site.add("next")
    fetch.rows(f"BEGIN; UPDATE {site.source.table} SET priority = 2 WHERE id = %s", job)
    if site.kind == "tasks":
        outlasts(site, worker, "a worker that has written a row of --table may be running its job")
        fetch.rows("ROLLBACK; BEGIN; SELECT FROM tasks WHERE id = %s FOR UPDATE", job)
    worker.expect(STOP)
    for session in empty, fetch:
        session.connection.close()
    await_restart(site, worker)
    site.hold("successor", "next")


@scenario(ci=["river"], timed=True)
def idle_worker_is_not_at_fault(site):
    supervise(site)
    worker = stalled_worker(site, "idle")
    site.ql3("pause", site.kind, "--reason", "maintenance")
    site.add("next")
    outlasts(site, worker, "no worker is restarted while recovery is paused")
    make_due(site, "1 day")
    site.ql3("resume", site.kind, "--reason", "done")
    outlasts(site, worker, "nor for a scheduled job")
    if site.kind == "oban":
        site.db.rows("DROP TABLE oban_producers")
    site.db.rows("UPDATE river_queue SET paused_at = now()" if site.kind == "river" else PAUSE.get(site.kind) or MOVE[site.kind])
    if site.kind == "procrastinate":  # its lock's first job must stay scheduled
        site.db.rows("UPDATE procrastinate_jobs SET scheduled_at = now() WHERE priority = 0")
    else:
        make_due(site, "-1 min")
    outlasts(site, worker, "nor for one that is paused, or in a queue that the worker does not serve")


@scenario(ci=["procrastinate"])
def busy_worker_is_not_stalled(site):
    supervise(site)
    worker = site.hold("busy", "long", options=QUICK)
    freeze(site, worker)
    site.add("next")
    outlasts(site, worker, "a worker that holds a job is not restarted")


@scenario(only("oban", "oban_no_trigger", because="the other libraries store their pauses"), timed=True, extended=True)
def pause_is_hidden(site):
    supervise(site, shows_pauses=False)
    worker = stalled_worker(site, "paused")
    site.add("next")
    outlasts(site, worker, "a queue that may be paused is only reported")


@scenario(rules, timed=True, extended=True)
def limit_or_lock_holds_jobs_back(site):
    supervise(site)
    idle = stalled_worker(site, "idle")
    busy = site.hold("busy", "long", options=QUICK)
    site.add("next")
    outlasts(site, idle, "a queue with a running job may be at its limit")
    locker = site.connect()
    locker.rows("BEGIN; SELECT FROM tasks WHERE name = 'next' FOR UPDATE")
    site.finish("long")
    outlasts(site, busy, "a locked job cannot be taken")


@scenario(rules, timed=True, extended=True)
def job_in_another_queue(site):
    supervise(site)
    site.db.rows("CREATE TABLE reports (id int PRIMARY KEY, status text); INSERT INTO reports VALUES (1, 'queued')")
    site.ql3("attach", "--table", "reports", "--running", "status = 'running'", "--requeue", "status = 'queued'", "--install-only", "--yes")
    site.outcome.excused.add("no_watcher")
    worker = stalled_worker(site, "stalled")
    session = site.connect(application_name=site.incarnation(worker, "left(id, 20)"))
    session.rows("BEGIN; UPDATE reports SET status = 'running'")
    site.add("next")
    outlasts(site, worker, "a worker is not restarted while it takes a job of another table")
    session.rows("COMMIT")
    outlasts(site, worker, "nor while it holds that job")
    session.rows("UPDATE reports SET status = 'done'")
    session.connection.close()
    await_restart(site, worker)


@scenario(rules, timed=True, extended=True)
def restart_does_not_help(site):
    supervise(site)
    workers = [stalled_worker(site, name) for name in "ab"]
    site.add("next")
    stopped = until(lambda: [each for each in workers if STOP in each.output()], "a stop")[0]
    await_restart(site, stopped)
    outlasts(site, next(each for each in workers if each is not stopped), "no further worker is stopped")
    site.same(restarts(site), 1, "of two stalled workers, one was stopped")
    until(lambda: "restart_failed" in checks(site, "fail"), "the finding", pause=2)
    site.hold("successor", "next")


@scenario(rules, timed=True, extended=True)
def row_is_never_fetched(site):
    supervise(site)
    worker = stalled_worker(site, "first")
    site.db.rows("INSERT INTO tasks (name, attempts) VALUES ('spent', 20)")
    await_restart(site, worker)
    outlasts(site, stalled_worker(site, "second"), "the same waiting row causes no second restart")
    until(lambda: "restart_failed" in checks(site, "fail"), "the finding", pause=2)
    site.db.rows("DELETE FROM tasks WHERE name = 'spent'")


@scenario(lambda source, _: None if source.has_trigger else "without a trigger, only the option makes ql3 note who serves a queue",
          ci=["solid_queue"], timed=True, extended=True)
def doctor_suggests_the_option(site):
    supervise(site, limit="off")
    worker = stalled_worker(site, "stalled")
    site.add("next")
    found = until(lambda: checks(site, "warn", "--max-wait", "1s").get("worker_stalled"), "the suggestion", pause=2)
    site.has(found["fix"], "--restart-stalled", "doctor suggests the option for a stalled worker")
    worker.kill()
    site.ok("worker_stalled" not in checks(site, "warn", "--max-wait", "1s"), "and not if there is no worker to restart")
    site.same(restarts(site), 0, "nothing is restarted without the option")
