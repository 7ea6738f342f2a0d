"""With the options of --table, ql3 tells a takeover from an edit."""

import re

from suite import PROGRAM, only, only_tables, scenario, until
from suite.sessions import WRITES, SessionWorker
from tap import DEADLINE


def taken(site, *jobs, attach=()):
    """Returns a worker that has taken these jobs, and the job "witness"."""
    site.supervise(attach=attach)
    site.add("first", "witness", *jobs)
    worker = SessionWorker(site)
    worker.take("first")
    worker.finish("first")
    for job in (*jobs, "witness"):
        worker.take(job)
    return worker


def kill(site, worker):
    """Returns once the supervisor has acted on the death."""
    worker.die()
    site.await_state("witness", "waiting")


def needs_attention(site, advice):
    return until(lambda: advice in site.ql3("status"), "the advice in ql3 status") and site.start(PROGRAM, "status", "--check").wait(DEADLINE) == 1


def advice(site, job):
    return (site.listed(job, "ql3_advice") or [None])[0] or ""


@scenario(only_tables, no_watcher=True)
def edit_by_another_worker(site):
    taker, editor = taken(site, "job"), SessionWorker(site)
    editor.edit("job")
    site.same(site.listed("job", "incarnation_state, ql3_advice"), ("running", None), "an edit of a live job needs no attention")
    kill(site, taker)
    site.same((site.state("job"), site.listed("job", "incarnation_state")), ("running", (None,)), "the editor does not make it alive")
    site.ok(needs_attention(site, "only edits jobs"), "it needs attention")
    site.db.rows(f"UPDATE {site.own('incarnations')} SET released_at = released_at - interval '1 day'")
    editor.call("prune()")
    site.same(site.db.value(f"SELECT count(*) FROM {site.own('incarnations')} WHERE recovers IS NULL"), 2, "an incarnation stays while a record names it")
    editor.die()
    site.await_state("job", "waiting")


@scenario(only_tables, ci=["laravel", "tasks"], no_watcher=True)
def two_live_takers(site):
    first, second = taken(site, "job"), SessionWorker(site)
    second.take_over("job")
    site.has(advice(site, "job"), "Two live workers", "the source reports it")
    site.ok(needs_attention(site, "Two live workers"), "it needs attention")
    kill(site, first)
    site.same(site.state("job"), "running", "the death of one requeues nothing")


@scenario(only_tables, lambda _, mode: "only ql3 watch names a batch" if mode == "supervise" else None, ci=["tasks"])
def takeover_during_a_batch(site):
    """The test sends the batch, so that it can take a job over after the transition has read ahead."""
    jobs = ("first", "taken_over", "last")
    site.attach("--install-only")
    site.add("done", *jobs)
    worker = SessionWorker(site)
    worker.take("done")
    worker.finish("done")
    for job in jobs:
        worker.take(job)
    worker.die()
    until(lambda: site.listed("last", "incarnation_state") == ("exited",), "the exit")
    attempts = {job: site.listed(job, "id::text, run_id::text, lost_at") for job in jobs}
    watcher = site.connect()

    def requeue(job):
        return watcher.value(f"""SELECT {site.own('requeue')}(%s, %s, %s, 'not_running', '{{"ended": "exited"}}')""", *attempts[job])

    watcher.rows("BEGIN; SELECT set_config('ql3_transition.batch', %s::text[]::text, true)", [each[0] for each in attempts.values()])
    site.same((requeue("first"), watcher.value("SHOW ql3_transition.batch")), (True, ""), "the first job reads ahead for the batch")
    SessionWorker(site).take_over("taken_over")
    site.same([requeue(job) for job in jobs], [False, False, True], "only a job that is unchanged since then is requeued")
    watcher.rows("COMMIT")
    site.same([site.state(job) for job in jobs], ["waiting", "running", "waiting"], "the new worker keeps its job")


@scenario(only_tables, lambda _, mode: None if mode == "supervise" else "only the extension has claims", ci=["tasks"])
def takeover_during_a_page(site):
    """The test is the supervisor. The extension names its batch after four jobs, so the transition reads ahead for the rest."""
    jobs = [f"job_{number:02}" for number in range(20)]
    site.attach()
    site.add("done", *jobs)
    worker = SessionWorker(site)
    worker.take("done")
    worker.finish("done")
    for job in jobs:
        worker.take(job)
    worker.die()
    until(lambda: site.listed(jobs[-1], "incarnation_state") == ("exited",), "the exit")
    claimed = site.admin.rows("SELECT id, version, token::text FROM ql3.ql3_claim('A', 20, '5 min')")
    taken_over = (jobs[3], jobs[15])
    for job in taken_over:
        SessionWorker(site).take_over(job)
    ids, versions, tokens = map(list, zip(*claimed, strict=True))
    site.admin.rows("SELECT FROM ql3.ql3_conclude_page(owner => 'A', token => %s, kinds => %s, ids => %s, versions => %s::bigint[], verdicts => %s)",
                    tokens[0], [site.kind] * 20, ids, versions, ["not_running"] * 20)
    site.same({job: site.state(job) for job in jobs}, {job: "running" if job in taken_over else "waiting" for job in jobs},
              "the new workers keep their jobs, and the others are requeued")


@scenario(only("pgqueuer", because="no other table preset's library leaves a request in a running row"), no_watcher=True, extended=True)
def cancellation_is_no_takeover(site):
    site.supervise()
    site.hold("survivor", "kept")
    victim = site.hold("victim", "cancelled", "edited", "other")
    site.execute(site.source.program, "cancel", site.ids["cancelled"], site.ids["edited"], site.ids["kept"])
    SessionWorker(site, wrapped=False).edit("edited")
    victim.kill()
    for job in ("cancelled", "other"):
        site.await_state(job, "waiting")
    site.same(site.sql("SELECT cancel_requested IS NOT NULL FROM pgqueuer WHERE id = %(id)s", id=site.ids["cancelled"]), [(True,)],
              "a cancelled job is requeued, and stays cancelled")
    site.same([site.state("edited"), site.state("kept")], ["running"] * 2, "any other write still counts, and a live worker keeps its job")


@scenario(only("pgqueuer", because="no other table preset's library leaves a request in a running row"), no_watcher=True)
def request_of_any_process_is_no_takeover(site):
    site.supervise()
    requested = ("cancelled", "raised", "raised_twice")
    site.add(*requested, "taken_over")
    site.sql("UPDATE pgqueuer SET dedupe_key = convert_from(payload, 'UTF8')")
    victim = site.hold("victim", *requested, "taken_over")
    web = SessionWorker(site)
    site.execute(site.source.program, "raise", "raised", "raised_twice")
    tagged_url = f"{site.environment['DATABASE_URL']}?application_name={web.tag}"
    site.execute(site.source.program, "raise", "raised_twice", DATABASE_URL=tagged_url)
    site.execute(site.source.program, "cancel", site.ids["cancelled"], site.ids["taken_over"], DATABASE_URL=tagged_url)
    web.take_over("taken_over")
    victim.kill()
    for job in requested:
        site.await_state(job, "waiting")
    site.same(site.sql("SELECT priority, cancel_requested IS NOT NULL FROM pgqueuer WHERE status = 'queued' ORDER BY id"),
              [(0, True), (5, False), (5, False)], "the jobs are requeued, and keep the requests")
    site.same(site.state("taken_over"), "running", "a takeover by the same process still counts")
    web.die()
    site.await_state("taken_over", "waiting")


@scenario(only_tables, ci=["delayed_job", "tasks"], no_watcher=True)
def ignored_columns(site):
    _, takeover, edit, _ = WRITES[site.kind]
    columns = re.findall(r"(\w+) = ", f"{takeover}, {edit}")
    jobs = ("edited", "by_a_wrapped_worker", "by_a_busy_worker", "by_a_new_session", "other")
    taker = taken(site, *jobs[:-1], attach=("--ignore-columns", ",".join(columns)))
    site.add("other")
    SessionWorker(site, wrapped=False).edit("edited")
    SessionWorker(site).take_over("by_a_wrapped_worker")
    SessionWorker(site, wrapped=False).take_over("by_a_new_session")
    busy = SessionWorker(site, wrapped=False)
    busy.take("other")
    busy.take_over("by_a_busy_worker")
    kill(site, taker)
    site.await_state("edited", "waiting")
    site.same({job: site.state(job) for job in jobs[1:-1]}, dict.fromkeys(jobs[1:-1], "running"), "they hide an edit, and no takeover")
