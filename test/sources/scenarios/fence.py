"""The fence: once ql3 has taken a job from a worker that may be alive, that worker cannot change it."""

import concurrent.futures
import re
import signal
from pathlib import Path

import psycopg2
from presets.queues import QUEUES
from suite import needs_trigger, only, scenario, send, until
from suite.sessions import WRITES, SessionWorker
from wrapped import start_pooler

FENCED = "QL002"
PRESETS = {queue.kind: queue for queue in QUEUES}
OPERATOR = '{"operator": "ops"}'
# What any worker's maintenance does to a job: the statement that gives it the right state, and the worker's.
UPKEEP = {
    "graphile_worker": [("UPDATE _private_jobs SET key = 'k'", "UPDATE _private_jobs SET key = NULL, attempts = max_attempts")],
    "oban": [("UPDATE oban_jobs SET state = 'retryable'", "UPDATE oban_jobs SET state = 'available'"),
             ("UPDATE oban_jobs SET state = 'executing'", "UPDATE oban_jobs SET state = 'available'"),
             ("UPDATE oban_jobs SET state = 'completed'", "DELETE FROM oban_jobs")],
    "pg_boss": [("UPDATE job SET state = 'active', started_on = now() - interval '2 days'", "DELETE FROM job")],
    "procrastinate": [("WITH w AS (INSERT INTO procrastinate_workers DEFAULT VALUES RETURNING id)"
                       " UPDATE procrastinate_jobs SET worker_id = w.id FROM w", "DELETE FROM procrastinate_workers"),
                      ("UPDATE procrastinate_jobs SET status = 'cancelled'", "DELETE FROM procrastinate_jobs")],
    "river": [("UPDATE river_job SET state = 'retryable'", "UPDATE river_job SET state = 'available'"),
              ("UPDATE river_job SET state = 'running'", "UPDATE river_job SET kind = kind"),
              ("UPDATE river_job SET state = 'running'",
               """UPDATE river_job SET state = 'retryable', errors = errors || '{"error": "Stuck job rescued by JobRescuer"}'::jsonb"""),
              ("UPDATE river_job SET state = 'completed', finalized_at = now()", "DELETE FROM river_job")],
    "solid_queue": [("SELECT", "INSERT INTO solid_queue_failed_executions (job_id, error, created_at)"
                               " SELECT id, 'SolidQueue::Processes::ProcessPrunedError', now() FROM solid_queue_jobs")],
    "tasks": [("UPDATE tasks SET status = 'done'", "DELETE FROM tasks")]}


class Late(SessionWorker):
    """Takes, ends and deletes the jobs of any source."""

    def __init__(self, site):
        super().__init__(site)
        self.queue = PRESETS.get(site.kind)
        if self.queue:
            self.db.rows(f"SET search_path = {self.queue.schema}")

    def run(self, statement, job):
        with self.db.connection.cursor() as cursor:
            cursor.execute(statement, {"id": self.site.ids[job], "name": self.tag, "locker": f"pool-{self.tag}", "host": "web", "pid": 1})

    def take(self, job):
        return self.run(self.queue.fetch, job) if self.queue else super().take(job)

    def finish(self, job):
        if self.site.kind == "solid_queue":
            self.run("UPDATE solid_queue_jobs SET priority = 1 WHERE id = %(id)s", job)
        return self.run(self.queue.finish, job) if self.queue else self.write(job, WRITES[self.site.kind][3])

    def delete(self, job):
        if self.site.kind == "solid_queue":
            return self.run("DELETE FROM solid_queue_jobs WHERE id = %(id)s", job)
        return self.write(job, None)


def outcome(action, *arguments):
    """The SQLSTATE, or None."""
    try:
        action(*arguments)
    except psycopg2.Error as error:
        return error.pgcode
    return None


def install(site, *options):
    site.attach(*options, *(("--install-only",) if site.mode == "watch" else ()))


def requeue(site, job, evidence=OPERATOR, session=None):
    """Calls the transition, as the supervisors and "ql3 requeue" do."""
    run, lost_at = site.listed(job, "run_id::text, lost_at")
    assert (session or site.db).value(f"SELECT {site.own('requeue')}(%s, %s, %s, 'not_running', %s)", site.ids[job], run, lost_at, evidence)


def late_worker(site, *other_jobs, evidence=OPERATOR):
    """A worker whose job "job" has been requeued."""
    site.add("job", *other_jobs)
    worker = Late(site)
    worker.take("job")
    requeue(site, "job", evidence)
    return worker


in_one_mode = only("supervise", because="no supervisor takes part")


def late_run(site, *endings):
    site.supervise()
    first = site.hold("first", "job")
    tag = site.incarnation(first, "left(id, 20)")
    site.ql3("requeue", site.kind, site.ids["job"], "--force", "--reason", "it hangs", "--yes")
    second = site.hold("second", "job")
    send(second.tree()[2:], signal.SIGSTOP)
    site.add("next")
    for ending in endings:
        (site.folder / f"job.{ending}").touch()

    def refusal():
        return re.search(f"ERROR: +worker {tag} .*\n.*DETAIL:.*", Path(site.server.log).read_text(encoding="utf-8"))

    # Some libraries compare the attempt themselves, and then go on to their next job.
    until(lambda: refusal() or site.starts("next"), "the end of the late run")
    if first.poll() is None:
        first.kill()
    (site.folder / "job.finish").unlink()
    site.same((site.state("job"), site.listed("job", "incarnation")), ("running", (site.incarnation(second, "id"),)),
              "the job is still that of the second run")
    if refusal():
        site.has(refusal()[0], "because an operator requeued it", "the server's log has the worker and the reason")
    second.kill()
    site.ok(until(lambda: site.state("job") == "waiting", "the requeue"), "the job comes back when the second worker dies")


@scenario(needs_trigger, ci=["river"])
def late_run_succeeds(site):
    late_run(site, "finish")


@scenario(needs_trigger, lambda source, _: "the test's worker cannot fail a job" if hasattr(source, "take") else None, ci=["procrastinate"])
def late_run_fails(site):
    late_run(site, "fail", "finish")


@scenario(needs_trigger, in_one_mode, ci=["graphile_worker", "pg_boss", "tasks"])
def late_writes_are_refused(site):
    install(site)
    site.db.rows("CREATE TABLE public.results (job text)")
    first = late_worker(site, "other", evidence='{"pod": "web-1"}')
    site.same(outcome(first.finish, "job"), FENCED, "the waiting job cannot be ended")
    second = Late(site)
    second.take("job")
    first.db.rows("BEGIN; INSERT INTO public.results VALUES ('job')")
    site.same([outcome(first.finish, "job"), outcome(first.db.rows, "COMMIT"), outcome(first.delete, "job")], [FENCED, None, FENCED],
              "nor can the second run's be ended or deleted")
    site.same((site.state("job"), site.db.rows("TABLE public.results")), ("running", []), "the late result is rolled back")
    site.same([outcome(first.take, "other"), outcome(first.finish, "other"), outcome(second.finish, "job")], [None] * 3,
              "both workers run their own jobs")


@scenario(needs_trigger, in_one_mode, ci=["laravel", "solid_queue"])
def write_waits_for_the_requeue(site):
    install(site)
    levels = ("read committed", "repeatable read", "serializable")
    site.add(*levels, *(f"before {level}" for level in levels))
    supervisor = site.connect()
    for level in levels:
        worker = Late(site)
        worker.db.rows("SELECT set_config('default_transaction_isolation', %s, false)", level)
        pid = worker.db.connection.get_backend_pid()
        worker.take(level)
        supervisor.rows("BEGIN")
        requeue(site, level, session=supervisor)
        worker.take(f"before {level}")  # this finds no fence yet, and must not rely on that
        with concurrent.futures.ThreadPoolExecutor() as pool:
            late = pool.submit(outcome, worker.finish, level)
            until(lambda pid=pid: site.db.value("SELECT pg_blocking_pids(%s)", pid), "the lock wait")
            supervisor.rows("COMMIT")
        site.ok(late.result() in (FENCED, *(("40001",) if level != levels[0] else ())), f"{level}: the write fails", late.result())
        site.same((outcome(worker.finish, level), site.state(level)), (FENCED, "waiting"), f"{level}: and so does its retry")


@scenario(needs_trigger, in_one_mode, ci=["tasks"])
def job_is_taken_again(site):
    install(site)
    worker = late_worker(site)
    site.same([outcome(worker.take, "job"), outcome(worker.finish, "job")], [None, None], "the worker ends a job that it has taken again")


@scenario(needs_trigger, ci=["oban"])
def presumed_worker_takes_no_job(site):
    site.supervise()
    site.add("job", "other")
    worker = Late(site)
    worker.take("job")
    site.db.rows(f"UPDATE {site.own('incarnations')} SET presume_after = '12 s', presumed_at = now(), presumed_by = 'silent',"
                 " presumed_on = pg_postmaster_start_time()")
    site.await_state("job", "waiting")
    site.same([outcome(worker.finish, "job"), outcome(worker.take, "job"), outcome(worker.take, "other")], [FENCED] * 3,
              "the worker can neither end its job nor take one")
    site.has(site.ql3("explain", site.kind, site.ids["job"]), f"is fenced: worker {worker.tag}", "ql3 explain reports the fence")
    site.same(outcome(Late(site).take, "job"), None, "another worker takes the job")


@scenario(only(*UPKEEP, because="the queue's workers run no maintenance"), in_one_mode, ci=["procrastinate", "river"])
def upkeep_is_not_refused(site):
    install(site)
    worker, other = late_worker(site), Late(site)
    for before, statement in UPKEEP[site.kind]:
        other.db.rows(before)
        site.same(outcome(worker.db.rows, statement), None, statement)


@scenario(needs_trigger, in_one_mode)
def inherited_tag_is_not_refused(site):
    install(site)
    worker = late_worker(site)
    pooler = start_pooler(site.server, add_host=False, user="app")
    heir = Late(site)
    heir.db = site.connect()
    heir.db.connection.close()
    heir.db.connection = psycopg2.connect(host=pooler.host, port=pooler.port, user="app", dbname=site.database, application_name=worker.tag)
    heir.db.connection.autocommit = True
    site.same(outcome(heir.delete, "job"), None, "a tag that a pooler has set may be another client's")


@scenario(needs_trigger, in_one_mode)
def fault_lets_the_write_pass(site):
    install(site)
    worker = late_worker(site)
    site.admin.rows(f"BEGIN; LOCK TABLE {site.own('fences')}")
    site.same(outcome(worker.delete, "job"), None, "the fences are locked")
    site.admin.rows(f"DROP TABLE {site.own('fences')}; COMMIT")
    site.add("other")
    site.same([outcome(worker.take, "other"), outcome(worker.delete, "other")], [None, None], "the fences are dropped")
    site.has(site.ql3("doctor", codes=(1,)), "_fence", "ql3 doctor reports that")


@scenario(needs_trigger, in_one_mode)
def fence_is_turned_off(site):
    install(site)
    worker = late_worker(site, "other")
    install(site, "--no-fence")
    install(site)
    worker.take("other")
    requeue(site, "other")
    site.same([outcome(worker.delete, job) for job in ("job", "other")], [None, None], "the option lasts, and lifts an earlier fence")


@scenario(needs_trigger, in_one_mode)
def healthy_worker_reads_no_fence(site):
    def reads(job):
        worker.db.rows("BEGIN")
        before = worker.db.value(count, site.own("fences"))
        worker.take(job)
        worker.finish(job)
        after = worker.db.value(count, site.own("fences"))
        worker.db.rows("COMMIT")
        return after - before

    install(site)
    count = "SELECT seq_scan + idx_scan FROM pg_stat_xact_user_tables WHERE relid = %s::regclass"
    late_worker(site, *"abcdef")
    for level, jobs in ("read committed", "abc"), ("serializable", "def"):
        worker = Late(site)
        worker.db.rows("SELECT set_config('default_transaction_isolation', %s, false)", level)
        counts = [reads(job) for job in jobs]
        site.ok(counts[0] > 0 and counts[2] == 0, f"{level}: a session looks for a fence only at first", str(counts))
