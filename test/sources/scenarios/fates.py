"""What ql3 requeue predicts for each job, compared with what then happens to it."""

import signal

from suite import PROGRAM, only, scenario, send, until
from tap import DEADLINE

from scenarios.stops import QUICK, REMOVE

RUNNING = ("--running", "status = 'running'")
REQUEUE = ("--requeue", "status = 'queued'")
FAIL = ("--fail", "status = 'failed'")
STATES = {"runs_again": "waiting", "fails": "failed", "cancelled": "failed", "left": "running", "parked": "running", "paused": "running"}


def add_table(site, table, *options, constraint=""):
    """A queue beside that of the source. It must be added before the supervisor starts."""
    site.db.rows(f"CREATE TABLE {table} (id text PRIMARY KEY, status text, attempts int DEFAULT 0 {constraint})")
    site.ql3("attach", "--yes", "--table", table, *RUNNING, *options, *(() if site.mode == "supervise" else ("--install-only",)))


def supervise_with(site, options, *tables):
    site.attach(*options, *(() if site.mode == "supervise" else ("--install-only",)))
    for add in tables:
        add()
    site.supervise()
    # The cell's last comparison assumes that all recoveries on the screens are of one queue.
    site.outcome.supervisors.clear()


class TableSession:
    """A second connection of a worker, which takes jobs from the tables of add_table."""

    def __init__(self, site, worker):
        site.await_renewal(worker)
        self.site = site
        self.db = site.connect(application_name=site.incarnation(worker, "left(id, 20)"))

    def take(self, table, job):
        # ql3 trusts a clean exit only once it has seen a worker finish a job.
        for each, statuses in ((f"before {job}", ("running", "done")), (job, ("running",))):
            self.site.db.rows(f"INSERT INTO {table} VALUES (%s, 'queued')", each)
            for status in statuses:
                self.db.rows(f"UPDATE {table} SET status = %s, attempts = attempts + (%s = 'running')::int WHERE id = %s", status, status, each)
        return table, job


def state_of(site, kind, key):
    if kind == site.kind:
        return site.state(next(job for job, each in site.ids.items() if each == key))
    return site.db.value(f"SELECT replace(status, 'queued', 'waiting') FROM {kind} WHERE id = %s", key)


def is_left(site, kind, key):
    """Whether the source lists the job with a doubt, or its worker has exited while it is held."""
    return site.db.value(f"""SELECT to_jsonb(job) ->> 'ql3_advice' IS NOT NULL OR incarnation_state = 'exited'
                               FROM ql3_queue_{kind}.ql3_{kind}_source AS job WHERE id::text = %s""", key)


def compare(site, predicted, expected, cause):
    """Both map a kind and an ID to a fate. The jobs that stay are looked at last, when the recovery has been."""
    site.same(predicted, expected, f"{cause}: the prediction")
    for (kind, key), fate in sorted(predicted.items(), key=lambda each: STATES.get(each[1]) == "running"):
        stays = STATES.get(fate) == "running"
        until(lambda job=(kind, key), stays=stays: state_of(site, *job) != "running" or (stays and is_left(site, *job)), f"the fate of {kind} {key}")
        site.same(state_of(site, kind, key), STATES.get(fate), f"{cause}: {kind} {key} was predicted as {fate}")


def stop(site, worker, session, kind, key):
    """Stops the worker for this job, and returns the predictions."""
    [plan] = site.json("requeue", kind, key, "--stop-worker", "--dry-run")
    site.ok(plan["complete"], "every queue was read")
    site.start(PROGRAM, "requeue", kind, key, "--stop-worker", "--grace", "0s", "--reason", "it hangs", "--yes")
    worker.expect("stopping the worker")
    session.db.connection.close()
    worker.wait(DEADLINE)
    return {(kind, key): plan["fate"]} | {(each["kind"], each["id"]): each["fate"] for each in plan["other_fates"]}


def requeue(site, worker, kind, keys):
    """Requeues jobs of a worker, whose wrapper is held so that the fence does not stop it between two of them."""
    plan = site.json("requeue", kind, *keys, "--force", "--dry-run")
    send(worker.tree(), signal.SIGSTOP)
    site.ql3("requeue", kind, *keys, "--force", "--reason", "it hangs", "--yes", codes=(0, 1))
    return {(kind, each["id"]): each["fate"] for each in plan}


def expected_fates(source, cause):
    """By the name of a job. A veteran is one death below --max-deaths."""
    is_spared = cause == "bystander"
    at_limit = "fails" if source.can_fail else "runs_again" if cause == "requeue" else "left"
    fates = {"fresh": "runs_again", "veteran": "runs_again" if is_spared else at_limit}
    if source.last_attempt:
        fates["last"] = "runs_again" if is_spared and not source.is_table else "fails"
    if source.kind in REMOVE:
        fates["removed"] = "cancelled"
    if cause != "stopped":
        fates["parked"] = "parked" if is_spared else "runs_again"
    return fates


def staged_worker(site, jobs):
    """A worker that has these jobs, each in the situation that its name tells."""
    if "veteran" in jobs:
        site.hold("doomed", "veteran").kill()
        site.await_state("veteran", "waiting")
    site.add(*(job for job in jobs if job != "veteran"))
    if "last" in jobs:
        site.last_attempt("last")
    worker = site.hold(f"for_{jobs[0]}", *jobs, options=QUICK)
    site.await_renewal(worker)
    if "removed" in jobs:
        if site.kind == "procrastinate":
            send(worker.tree()[2:], signal.SIGSTOP)  # It would abort the job itself.
        site.sql(REMOVE[site.kind], id=site.ids["removed"])
    if "parked" in jobs:
        site.ql3("park", site.kind, site.ids["parked"], "--reason", "for the test")
    return worker


def try_cause(site, cause):
    supervise_with(site, ("--max-deaths", "2"), lambda: add_table(site, "mails", *REQUEUE))
    if site.source.is_table:
        site.hold("first", "finished")
        site.finish("finished")
        site.outcome.workers["first"].kill()
    fates = expected_fates(site.source, cause)
    for jobs in [tuple(fates)] if site.source.has_slots and cause != "stopped" else [(job,) for job in fates]:
        worker = staged_worker(site, jobs)
        expected = {(site.kind, site.ids[job]): fates[job] for job in jobs}
        if cause == "requeue":
            compare(site, requeue(site, worker, site.kind, [site.ids[job] for job in jobs]), expected, cause)
            worker.vanish()
        else:
            session = TableSession(site, worker)
            mail = session.take("mails", jobs[0])
            named = mail if cause == "bystander" else (site.kind, site.ids[jobs[0]])
            compare(site, stop(site, worker, session, *named), expected | {mail: "runs_again"}, cause)
        for job in jobs:
            (site.folder / f"{job}.finish").touch()


@scenario(ci=["tasks"], no_watcher=True)
def job_of_a_stopped_worker(site):
    try_cause(site, "stopped")


@scenario(ci=["graphile_worker", "pg_boss", "river"], no_watcher=True)
def bystander(site):
    try_cause(site, "bystander")


@scenario(ci=["graphile_worker", "pg_boss", "river"], no_watcher=True)
def requeued_job(site):
    try_cause(site, "requeue")


@scenario(only("laravel", because="no other table's library fails a requeued job itself"), no_watcher=True, extended=True)
def library_has_its_own_limit(site):
    supervise_with(site, (), lambda: add_table(site, "mails", *REQUEUE))
    session = TableSession(site, staged_worker(site, ("job",)))
    preview = site.ql3("requeue", *session.take("mails", "mail"), "--stop-worker", "--dry-run")
    site.has(preview, "does not get its attempt back; its library fails it if that was its last attempt", "a bystander is not promised a run")
    session.db.connection.close()
    site.finish("job")


# The options, the constraint, and the fate of a stopped job, of a bystander and of a requeued job.
TABLES = {
    "only_fail": (FAIL, "", ("fails", "fails", "fails")),
    "one_death": ((*REQUEUE, *FAIL, "--max-deaths", "1"), "", ("fails", "runs_again", "fails")),
    "no_fail": ((*REQUEUE, "--max-deaths", "1"), "", ("left", "runs_again", "runs_again")),
    "never_again": ((*REQUEUE, *FAIL, "--on-death", "fail"), "", ("fails", "fails", "fails")),
    "limited": (REQUEUE, "CHECK (attempts <= 1)", ("left", "left", "left")),
    "limited_fail": ((*REQUEUE, *FAIL, "--max-deaths", "1"), "CHECK (attempts <= 1)", ("left", "left", "fails"))}


@scenario(only("tasks", because="the options belong to --table"), no_watcher=True, extended=True)
def options_of_a_table(site):
    supervise_with(site, (), *(lambda table=table, each=each: add_table(site, table, *each[0], constraint=each[1]) for table, each in TABLES.items()))
    for named, (_, _, (stopped, _, _)) in TABLES.items():
        worker = site.stand_by()
        session = TableSession(site, worker)
        expected = {session.take(table, named): stopped if table == named else each[2][1] for table, each in TABLES.items()}
        compare(site, stop(site, worker, session, named, named), expected, f"a stop in {named}")
    for table, (_, _, (_, _, fate)) in TABLES.items():
        worker = site.stand_by()
        session = TableSession(site, worker)
        job = session.take(table, "requeued")
        predicted = requeue(site, worker, table, ["requeued"])
        session.db.connection.close()
        send(worker.tree(), signal.SIGCONT)
        worker.kill()
        compare(site, predicted, {job: fate}, "a requeue")
