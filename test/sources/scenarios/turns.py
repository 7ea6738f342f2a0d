"""Before their last attempt, the jobs of a dead worker are requeued one at a time."""

import signal

from suite import needs_slots, only, scenario, send, until

from scenarios import pools, presumption

# The second death leaves one attempt.
LIMIT = ("--max-deaths", "3")
JOBS = ("a", "b", "c")
# These end the library's delay after a second death.
DUE_NOW = {
    "graphile_worker": "run_at = now() WHERE locked_at IS NULL",
    "oban": "state = 'available', scheduled_at = timezone('UTC', now()) WHERE state = 'retryable'",
    "procrastinate": "scheduled_at = now() WHERE status = 'todo'",
    "river": "state = 'available', scheduled_at = now() WHERE state = 'retryable'"}


def takes_turns(source, _):
    return "its own supervisor would fail the waiting jobs" if source.kind == "solid_queue" else None


def die_once(site, *jobs):
    site.add(*jobs)
    if site.kind == "pg_boss":
        site.sql("UPDATE pgboss.job SET retry_limit = 20")
    site.hold("first", *jobs).kill()
    until(lambda: all(site.state(job) == "waiting" for job in jobs), "a first death to requeue all jobs")


def await_turn(site, jobs):
    """Returns the one job that is requeued, once the source says that all others wait for it."""
    def turn():
        back = [job for job in jobs if site.state(job) != "running"]
        ahead = {site.listed(job, "incarnation_silence ->> 'waits_for'") for job in jobs if job not in back}
        return back if len(back) > 1 or (back and ahead <= {(site.ids[back[0]],)}) else None

    back = until(turn, f"the turn of one of {jobs}")
    site.same(len(back), 1, f"one of {len(jobs)} jobs is requeued")
    jobs.remove(back[0])
    if site.kind in DUE_NOW:
        site.sql(f"UPDATE {site.source.table} SET {DUE_NOW[site.kind]}")
    return back[0]


@scenario(needs_slots, takes_turns, ci=["procrastinate"], no_watcher=True)
def bad_job_fails_alone(site):
    site.supervise(attach=LIMIT)
    site.hold("survivor", "kept")
    bystander = site.hold("bystander", "other")
    die_once(site, *JOBS)
    site.hold("second", *JOBS).kill()
    waiting = list(JOBS)
    bad = await_turn(site, waiting)
    doomed = site.hold("third", bad)
    bystander.kill()
    site.await_state("other", "waiting")
    site.hold("spare", "other")
    site.same([site.state(job) for job in waiting], ["running"] * 2, "another worker's job comes back while these wait")

    doomed.kill()
    second = await_turn(site, waiting)
    site.hold("fourth", second)
    site.finish(second)
    until(lambda: site.listed(waiting[0], "incarnation_state") != ("exited",), "the last turn")
    if site.kind in DUE_NOW:
        site.sql(f"UPDATE {site.source.table} SET {DUE_NOW[site.kind]}")
    site.await_start("fourth", *waiting)
    site.finish(*waiting, "other", "kept")
    site.same([site.starts(job) for job in (second, *waiting, "kept")], [["first", "second", "fourth"]] * 2 + [["survivor"]],
              "the healthy jobs finish")
    if site.source.can_fail:
        site.await_state(bad, "failed")
    site.ok("outdated check" not in site.supervisor.output(), "the wait is not in the log", site.supervisor.output())


@scenario(needs_slots, takes_turns, ci=["river_no_trigger"], no_watcher=True)
def wait_is_shown_and_ends(site):
    site.supervise(attach=LIMIT)
    die_once(site, *JOBS)
    site.hold("second", *JOBS).kill()
    waiting = list(JOBS)
    first = await_turn(site, waiting)
    site.hold("third", first)
    sentence = f"for job {site.ids[first]}, which died with"
    for words in ("doctor",), ("status",), ("explain", site.kind, site.ids[waiting[0]]):
        site.ok(until(lambda words=words: sentence in " ".join(site.ql3(*words, codes=None).split()), words), f"ql3 {words[0]} names the job")
    site.ok(until(lambda: not site.json("status")["attention"], "a quiet status"), "the wait fails no check")

    site.ql3("requeue", site.kind, site.ids[skipped := waiting.pop()], "--reason", "it is urgent", "--yes")
    site.same([site.state(skipped), site.state(*waiting)], ["waiting", "running"], "an operator's requeue does not wait")
    site.sql(f"UPDATE {site.own('turns')} SET began_at = began_at - interval '61 min'")
    await_turn(site, waiting)
    site.same(site.starts(first), ["first", "second", "third"], "after an hour, the next job follows one that is still running")


@scenario(needs_slots, takes_turns, ci=["oban"], no_watcher=True)
def turns_after_a_presumed_death(site):
    site.supervise(attach=LIMIT)
    presumption.hold(site, "witness", "kept")
    die_once(site, "a", "b")
    presumption.hold(site, "second", "a", "b", host=presumption.ELSEWHERE).vanish()
    waiting = ["a", "b"]
    first = await_turn(site, waiting)
    table_key = "ROW(task_name, task_instance)::text" if site.kind == "db_scheduler" else "id"
    site.sql(f"DELETE FROM {site.source.table} WHERE {table_key} = %(id)s", id=site.ids.pop(first))
    await_turn(site, waiting)
    site.same(site.starts("kept"), ["witness"], "the next job follows one that was deleted, and the live one is left alone")


@scenario(only("tasks", "tasks_no_trigger", because=pools.FORKS + ", and a job that names its PID"), no_watcher=True)
def children_do_not_share_a_turn(site):
    site.sql("ALTER TABLE tasks ADD pid integer")
    site.supervise(attach=("--pid", "pid", *LIMIT))
    die_once(site, "a", "b")
    pool = pools.start_pool(site, 2)
    until(lambda: all(len(site.starts(job)) == 2 for job in "ab"), "the second runs")
    pools.kill_children(site, pool, *(pools.pid_of(site, job) for job in "ab"))
    site.ok(until(lambda: all(len(site.starts(job)) == 3 for job in "ab"), "the third runs"), "the jobs of two dead children run side by side")


@scenario(only("tasks", "tasks_no_trigger", because=pools.FORKS + ", and a job that names its PID"), ci=["tasks_no_trigger"], no_watcher=True)
def whole_pool_takes_turns(site):
    site.sql("ALTER TABLE tasks ADD pid integer")
    site.supervise(attach=("--pid", "pid", *LIMIT))
    die_once(site, "a", "b")
    pool = pools.start_pool(site, 2)
    until(lambda: all(len(site.starts(job)) == 2 for job in "ab"), "the second runs")
    send(pool.tree()[2:], signal.SIGKILL)
    waiting = ["a", "b"]
    site.hold("third", first := await_turn(site, waiting))
    site.finish(first, *waiting)
