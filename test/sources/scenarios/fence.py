"""The fence: a worker from which ql3 has taken a job cannot change it, takes no other, and is stopped.

Each late worker also has the jobs of OTHERS, of which the second is in its last attempt.
"""

import concurrent.futures
import re
import signal
from pathlib import Path

import psycopg2
from presets.queues import QUEUES
from release import build_cli
from suite import in_old_releases, needs_cli, needs_trigger, only, only_tables, scenario, send, until
from suite.sessions import WRITES, SessionWorker
from tap import DEADLINE
from wrapped import start_pooler

from scenarios.findings import checks

FENCED = "QL002"
PRESETS = {queue.kind: queue for queue in QUEUES}
OPERATOR = '{"operator": "ops"}'
OTHERS = ("short", "last")
QUICK = ("--no-freeze", "--lease", "6s")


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


def add_others(site, suffix=""):
    names = [job + suffix for job in OTHERS]
    site.add(*names)
    if site.source.last_attempt:
        site.last_attempt(names[1])
    return names


def busy_session(site, job="job", suffix=""):
    site.add(job)
    worker = Late(site)
    for each in (job, *add_others(site, suffix)):
        worker.take(each)
    return worker


def late_worker(site, evidence=OPERATOR):
    """A worker whose job "job" has been requeued."""
    worker = busy_session(site)
    requeue(site, "job", evidence)
    return worker


def stop_requests(worker):
    """The jobs for which its wrapper would now stop it."""
    return [job for (job,) in worker.site.db.rows(f"SELECT job FROM {worker.site.own('incarnation_stop')}(%s, false)", worker.tag)]


def spared_state(site):
    """Of the job in its last attempt. A table cannot give an attempt back."""
    return "failed" if site.source.is_table and site.source.last_attempt else "waiting"


def crashes(site, worker, suffix=""):
    """The worker ends one of its other jobs, and dies with the second."""
    short, last = (job + suffix for job in OTHERS)
    site.same(outcome(worker.finish, short), None, "the worker can end another job")
    worker.die()
    requeue(site, last, '{"ended": "exited"}')
    site.same((site.state(last), site.outcome.deaths().get(site.ids[last], (0,))[0]), (spared_state(site), 0), "its last job is spared")
    works(site, Late(site), f"later{suffix}")


def works(site, worker, job="later"):
    site.add(job)
    site.same([outcome(worker.take, job), outcome(worker.finish, job)], [None, None], "the queue works")


def carries_on(site, worker):
    site.same([stop_requests(worker), *(outcome(worker.finish, job) for job in OTHERS)], [[], None, None],
              "the worker is not stopped, and ends its other jobs")
    works(site, worker)


def busy_worker(site, **options):
    """A real worker, and its other jobs."""
    site.add("job")
    others = add_others(site) if site.source.has_slots else []
    return site.hold("first", "job", *others, **options), others


def force(site, *options):
    return site.ql3("requeue", site.kind, site.ids["job"], "--force", "--reason", "it hangs", *(options or ("--yes",)))


def others_run_again(site, others):
    if not others:
        return
    until(lambda: "running" not in map(site.state, others), "the recovery of the other jobs")
    site.same([site.state(job) for job in others], ["waiting", spared_state(site)], "the other jobs are spared")
    waiting = [job for job in others if site.state(job) == "waiting"]
    site.hold("third", *waiting)
    site.finish(*waiting)
    site.same([site.starts(job) for job in waiting], [["first", "third"]] * len(waiting), "each runs again, without an overlap")


in_one_mode = only("supervise", because="no supervisor takes part")
in_any_source = only("tasks", because="this rule does not depend on the source")


def refuses_takes(source, _):
    return "Laravel fails a job whose reservation is refused" if source.kind == "laravel" else None


def late_run(site, *endings):
    """The wrapper is held until the late run has ended, so that the worker meets the fence before its stop."""
    site.supervise()
    first, others = busy_worker(site, options=QUICK)
    site.await_renewal(first)
    tag, keeper = site.incarnation(first, "left(id, 20)"), first.tree()[1:2]
    send(keeper, signal.SIGSTOP)
    force(site)
    second = site.hold("second", "job")
    send(second.tree()[2:], signal.SIGSTOP)
    site.add("next")
    takes_next = site.kind == "laravel"
    if takes_next:
        (site.folder / "next.finish").touch()
    for ending in endings:
        (site.folder / f"job.{ending}").touch()

    # Some libraries compare the attempt themselves, and are refused their next job.
    refusal = until(lambda: re.search(f"ERROR: +worker {tag} .*\n.*DETAIL:.*", Path(site.server.log).read_text(encoding="utf-8")),
                    "the end of the late run")
    site.has(refusal[0], "because an operator requeued it", "the server's log has the worker and the reason")
    if takes_next:
        site.await_state("next", "done")
    send(keeper, signal.SIGCONT)
    site.ok(first.wait(DEADLINE) != 0, "the wrapper exits with a failure, so that its manager restarts it")
    for ending in endings:
        (site.folder / f"job.{ending}").unlink()
    site.same((site.state("job"), site.listed("job", "incarnation"), site.starts("next")),
              ("running", (site.incarnation(second, "id"),), ["first"] * takes_next),
              "the job is still that of the second run, and only Laravel's worker has run another")
    (site.folder / "next.finish").touch()
    others_run_again(site, others)
    second.kill()
    site.ok(until(lambda: site.listed("job", "incarnation") != (site.incarnation(second, "id"),), "the requeue"),
            "the job comes back when the second worker dies")


@scenario(needs_trigger, refuses_takes, ci=["river"], no_watcher=True)
def late_run_succeeds(site):
    late_run(site, "finish")


@scenario(only("laravel", because="the other sources refuse the take"), no_watcher=True)
def fenced_worker_fails_no_waiting_job(site):
    late_run(site, "finish")
    site.ok(not (site.folder / "next.failed").exists(), "failed() was not called")


@scenario(needs_trigger, lambda source, _: "the test's worker cannot fail a job" if hasattr(source, "take") else None, ci=["procrastinate"], no_watcher=True)
def late_run_fails(site):
    late_run(site, "fail", "finish")


@scenario(needs_trigger, ci=["pg_boss"], no_watcher=True)
def forced_worker_is_stopped(site):
    site.supervise()
    first, others = busy_worker(site, options=QUICK)
    site.await_renewal(first)
    refusal = site.ql3("requeue", site.kind, site.ids["job"], "--reason", "it hangs", "--yes", codes=(1,))
    site.ok("--stop-worker" in refusal and "--force" not in refusal, "the advice for a live worker is to stop it", refusal)
    plan = force(site, "--dry-run")
    site.ok("will be stopped" in plan and {f"{site.ids[job]}:" for job in others} <= set(plan.partition("other job")[2].split()),
            "the confirmation announces the stop, and lists the other jobs", plan)
    force(site)
    site.same(site.state("job"), "waiting", "the job is requeued at once")
    site.ok(first.wait(DEADLINE) != 0, "the worker is stopped")
    (site.folder / "job.finish").touch()
    others_run_again(site, others)


@scenario(in_any_source, ci=["tasks"])
def crash_spares_other_queues(site):
    site.db.rows("CREATE TABLE reports (id int PRIMARY KEY, status text); INSERT INTO reports VALUES (1, 'queued')")
    site.ql3("attach", "--table", "reports", "--running", "status = 'running'", "--requeue", "status = 'queued'", "--fail", "status = 'failed'",
             "--max-deaths", "1", "--yes", *(("--install-only",) if site.mode == "watch" else ()))
    install(site)
    site.supervise()
    first, others = busy_worker(site, options=("--no-freeze", "--lease", "1h"))
    site.await_renewal(first)
    session = site.connect(application_name=site.incarnation(first, "left(id, 20)"))
    session.rows("UPDATE reports SET status = 'running'")
    session.connection.close()
    force(site)
    first.kill()
    site.same(until(lambda: site.db.value("SELECT nullif(status, 'running') FROM reports"), "the recovery"), "queued",
              "the job in another table is charged no death")
    (site.folder / "job.finish").touch()
    others_run_again(site, others)


@scenario(needs_cli("eea99a7"), in_any_source, extended=True)
def wrapper_is_too_old_to_stop(site):
    site.supervise()
    first, others = busy_worker(site, options=QUICK, program=build_cli("eea99a7"))
    site.has(force(site), "Restart it", "the command does not promise a stop")
    site.hold("second", "job")
    site.ok(until(lambda: "fenced_worker" in checks(site, "fail"), "the finding", pause=3), "doctor fails after the grace period")
    first.kill()
    others_run_again(site, others)


@scenario(only("tasks", "tasks_no_trigger", "river_no_trigger", because="this rule does not depend on the source"))
def unfenced_job_runs_twice(site):
    site.supervise(attach=("--no-fence",) if site.source.has_trigger else ())
    first, others = busy_worker(site, options=QUICK)
    site.await_renewal(first)
    site.ok("will be stopped" not in force(site), "the command announces no stop")
    site.hold("second", "job")
    until(lambda: "runs_twice" in checks(site, "fail"), "the finding", pause=1)
    site.finish("job", *others)
    site.same((first.poll(), "stopping the worker" in first.output(), checks(site, "fail")), (None, False, {}),
              "the worker is not stopped, and the finding ends with the job")


@scenario(needs_trigger, refuses_takes, in_one_mode, ci=["graphile_worker", "pg_boss", "tasks"])
def late_writes_are_refused(site):
    install(site)
    site.db.rows("CREATE TABLE public.results (job text)")
    first = late_worker(site, evidence='{"pod": "web-1"}')
    site.add("new")
    site.same([outcome(first.finish, "job"), outcome(first.take, "job"), outcome(first.take, "new")], [FENCED] * 3,
              "the worker can neither end the waiting job nor take one")
    second = Late(site)
    site.same(outcome(second.take, "job"), None, "another worker can")
    first.db.rows("BEGIN; INSERT INTO public.results VALUES ('job')")
    site.same([outcome(first.finish, "job"), outcome(first.db.rows, "COMMIT"), outcome(first.delete, "job")], [FENCED, None, FENCED],
              "nor can the second run's be ended or deleted")
    site.same((site.state("job"), site.db.rows("TABLE public.results")), ("running", []), "the late result is rolled back")
    site.same(outcome(second.finish, "job"), None, "the second run ends")
    if site.source.is_table:
        site.same(outcome(first.take_over, "short"), None, "the worker can renew its lock on another job")
    crashes(site, first)


@scenario(needs_trigger, in_one_mode, ci=["laravel", "solid_queue"])
def write_waits_for_the_requeue(site):
    install(site)
    levels = ("read committed", "repeatable read", "serializable")
    site.add(*(f"before {level}" for level in levels))
    supervisor = site.connect()
    for level in levels:
        worker = busy_session(site, level, suffix=level)
        works(site, worker, f"first {level}")
        worker.db.rows("SELECT set_config('default_transaction_isolation', %s, false)", level)
        pid = worker.db.connection.get_backend_pid()
        supervisor.rows("BEGIN")
        requeue(site, level, session=supervisor)
        worker.take(f"before {level}")  # this finds no fence yet, and must not rely on that
        with concurrent.futures.ThreadPoolExecutor() as pool:
            late = pool.submit(outcome, worker.finish, level)
            until(lambda pid=pid: site.db.value("SELECT pg_blocking_pids(%s)", pid), "the lock wait")
            supervisor.rows("COMMIT")
        site.ok(late.result() in (FENCED, *(("40001",) if level != levels[0] else ())), f"{level}: the write fails", late.result())
        site.same((outcome(worker.finish, level), site.state(level)), (FENCED, "waiting"), f"{level}: and so does its retry")
        crashes(site, worker, suffix=level)


@scenario(only_tables, refuses_takes, in_one_mode, ci=["tasks"])
def fence_outlasts_an_old_snapshot(site):
    install(site)
    site.add("new")
    worker, other = busy_session(site), busy_session(site, "own", suffix=" of another")
    worker.db.rows("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT")
    requeue(site, "job")
    worker.edit("short")  # this cannot see the fence, and must not rely on that
    worker.db.rows("COMMIT")
    site.same(outcome(worker.take, "new"), FENCED, "the worker is fenced")
    requeue(site, "own")
    site.same(outcome(worker.finish, "job"), FENCED, "also after another worker's fence has pruned the old ones")
    crashes(site, worker)
    crashes(site, other, suffix=" of another")


@scenario(only_tables, refuses_takes, in_one_mode, ci=["tasks"])
def fence_follows_a_pooled_session(site):
    install(site)
    worker, pooled = late_worker(site), Late(site)
    site.add("new")
    pooled.db.rows("SET application_name = %s", f"{pooled.tag} - 10.0.0.1:5000")
    works(site, pooled, "first")
    pooled.db.rows("SET application_name = %s", f"{worker.tag} - 10.0.0.2:5000")
    site.same(outcome(pooled.take, "new"), FENCED, "a session that has served a healthy worker refuses a fenced one")
    pooled.db.connection.close()
    crashes(site, worker)


@scenario(needs_trigger, in_one_mode, ci=["oban"])
def silent_wrapper_returns(site):
    install(site)
    worker = late_worker(site)
    site.db.rows(f"UPDATE {site.own('stops')} SET requested_at = now() - interval '8 days';"
                 f"UPDATE {site.own('fences')} SET fenced_at = now() - interval '8 days'; DELETE FROM {site.own('incarnations')}")
    busy_session(site, "lost", suffix=" lost")
    for job in "lost", "short lost":
        requeue(site, job, '{"pod": "web-1"}')
    site.same(site.outcome.deaths()[site.ids["short lost"]][0], 1, "a fence does not spare the other jobs of a lost pod")
    worker.call("register(%s, '1 hour', 'elsewhere', 1, '9 days', false)", worker.tag)
    site.same([outcome(worker.finish, "job"), stop_requests(worker)], [FENCED, [site.ids["job"]]], "the fence and the stop have waited")
    crashes(site, worker)


@scenario(needs_trigger, in_one_mode)
def dead_child_leaves_its_pool_alone(site):
    install(site)
    carries_on(site, late_worker(site, evidence='{"host": "web", "pid": 1, "seen": "no process 1"}'))


@scenario(only_tables, in_one_mode, ci=["tasks"])
def editor_is_left_alone(site):
    install(site)
    taker, editor, usurper = busy_session(site, suffix=" of the taker"), busy_session(site, "own"), Late(site)
    editor.edit("job")
    editor.edit("job")  # changes nothing
    usurper.take_over("job")
    requeue(site, "job")
    site.same([stop_requests(each) for each in (taker, usurper)], [[site.ids["job"]]] * 2, "both workers that took the job are stopped")
    site.same([outcome(each.delete, "job") for each in (taker, usurper, editor)], [FENCED, FENCED, None], "only they are fenced")
    carries_on(site, editor)
    crashes(site, taker, suffix=" of the taker")


@scenario(needs_trigger, refuses_takes, ci=["oban"], no_watcher=True)
def presumed_worker_takes_no_job(site):
    site.supervise()
    worker = busy_session(site)
    site.db.rows(f"UPDATE {site.own('incarnations')} SET presume_after = '12 s', presumed_at = now(), presumed_by = 'silent',"
                 " presumed_on = pg_postmaster_start_time()")
    until(lambda: "running" not in map(site.state, ("job", *OTHERS)), "the recovery")
    site.add("new")
    site.same([outcome(worker.finish, "job"), outcome(worker.finish, "short"), outcome(worker.take, "job"), outcome(worker.take, "new")],
              [FENCED] * 4, "the worker can neither end its jobs nor take one")
    site.same(site.state("last"), "failed" if site.source.last_attempt else "waiting", "a presumption is a death for each job")
    site.has(site.ql3("explain", site.kind, site.ids["job"]), f"is fenced: worker {worker.tag}", "ql3 explain reports the fence")
    if site.source.last_attempt:
        summary, _, evidence = site.ql3("explain", site.kind, site.ids["last"]).partition("\n")
        site.same(["fenced" in summary, "fenced" in evidence], [False, True], "but not after a failed job's retry statement")
    site.same(outcome(Late(site).take, "job"), None, "another worker takes the job")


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
    site.admin.rows("SELECT pg_terminate_backend(%s)", heir.db.value("SELECT pg_backend_pid()"))
    crashes(site, worker)


@scenario(needs_trigger, in_one_mode)
def fault_lets_the_write_pass(site):
    install(site)
    worker = late_worker(site)
    site.admin.rows(f"BEGIN; LOCK TABLE {site.own('fences')}")
    site.same(outcome(worker.delete, "job"), None, "the fences are locked")
    site.admin.rows(f"DROP TABLE {site.own('fences')}; COMMIT")
    site.same([outcome(worker.finish, "last"), outcome(worker.delete, "short")], [None, None], "the fences are dropped")
    works(site, worker)
    site.has(site.ql3("doctor", codes=(1,)), "_fence", "ql3 doctor reports that")


@scenario(needs_trigger, in_one_mode)
def fence_is_turned_off(site):
    install(site)
    worker = late_worker(site)
    install(site, "--no-fence")
    install(site)
    site.add("new")
    worker.take("new")
    requeue(site, "new")
    site.same([outcome(worker.delete, job) for job in ("job", "new")], [None, None], "the option lasts, and lifts an earlier fence")
    carries_on(site, worker)


@scenario(needs_cli("efdec82"), needs_trigger, refuses_takes, in_old_releases, in_one_mode, ci=["river"], extended=True)
def fence_of_1_4_0(site):
    site.execute(build_cli("efdec82"), "attach", *site.source.attach_options, "--install-only", "--yes")
    worker = late_worker(site)
    site.db.rows(f"UPDATE {site.own('fences')} SET fenced_at = now() - interval '1 day'")
    install(site)
    site.same(outcome(worker.finish, "job"), FENCED, "the fence still stands")
    carries_on(site, worker)
    site.same([outcome(worker.take, "job"), outcome(worker.finish, "job")], [None, None], "the job does not block the worker's fetches")


@scenario(needs_cli("efdec82"), needs_trigger, refuses_takes, in_old_releases, in_one_mode, ci=["river"], extended=True)
def second_requeue_replaces_an_old_fence(site):
    site.execute(build_cli("efdec82"), "attach", *site.source.attach_options, "--install-only", "--yes")
    worker = late_worker(site)
    install(site)
    site.admin.rows(f"BEGIN; LOCK TABLE {site.own('fences')}")  # so that the take cannot delete the fence
    worker.take("job")
    site.admin.rows("COMMIT")
    requeue(site, "job")
    site.add("next")
    site.same([outcome(worker.finish, "job"), outcome(worker.take, "next")], [FENCED, FENCED], "the worker takes no further job")
    site.same([site.state(job) for job in OTHERS], ["running"] * len(OTHERS), "and keeps its others")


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
    late = late_worker(site)
    site.add(*"abcdef")
    for level, jobs in ("read committed", "abc"), ("serializable", "def"):
        worker = Late(site)
        worker.db.rows("SELECT set_config('default_transaction_isolation', %s, false)", level)
        counts = [reads(job) for job in jobs]
        site.ok(counts[0] > 0 and counts[2] == 0, f"{level}: a session looks for a fence only at first", str(counts))
    crashes(site, late)
