"""A shutdown, as in a deploy, is not a crash."""

import os
import re
import shlex
import signal

from scenarios import postponed, spread
from scenarios.hosts import Cluster
from suite import PROGRAM, needs_failed_state, only, scenario, send, until

# For the scenarios that are not about the wait after a shutdown.
NO_WAIT = ("--last-attempt-delay", "0")


def signalled(site, name, job="long", *others, stop=lambda wrapper: wrapper.terminate(), **keywords):
    """A worker whose wrapper has recorded a stop signal. The worker itself is stopped, so that it does not react."""
    worker = site.hold(name, job, *others, **keywords)
    site.await_renewal(worker)
    send(worker.tree()[2:], signal.SIGSTOP)
    stop(worker)
    until(lambda: site.incarnation(worker, "shutdown_until IS NOT NULL"), "the record of the signal")
    return worker


def deploy(site, name):
    signalled(site, name).kill()
    site.await_state("long", "waiting", "failed")


def counts(site, job="long"):
    return site.db.rows(f"SELECT deaths, shutdowns FROM {site.own('deaths')} WHERE split_part(job_id, '/', 1) = %s", site.ids[job])[0]


def gives_attempts_back(source, _):
    return None if source.last_attempt and not source.is_table else "ql3 can neither read the attempt limit nor give an attempt back"


@scenario(ci=["procrastinate", "tasks"], no_watcher=True)
def deploys_are_no_crash_loop(site):
    site.supervise(attach=("--max-deaths", "2", *NO_WAIT))
    site.add("long")
    for name in "abc":
        deploy(site, name)
    site.same([site.state("long"), counts(site), site.starts("long")], ["waiting", (0, 3), list("abc")], "three deploys are no deaths")
    site.ok(site.await_cause("long", "was shut down") and "retry delay" not in site.supervisor.output(), "the log says so, and nothing is delayed")
    site.has(site.ql3("explain", site.kind, site.ids["long"]), "was shut down", "so does ql3 explain")
    site.ok("crash loop" not in site.ql3("status"), "there is no crash loop")


@scenario(ci=["river"], no_watcher=True)
def sigquit_and_ctrl_c_are_shutdowns(site):
    site.supervise(attach=NO_WAIT)
    site.hold("survivor", "kept")
    jobs = ("long", "other") if site.source.has_slots else ("long",)
    keyboard, terminal = os.openpty()
    on_terminal = site.folder / "on-terminal"
    on_terminal.write_text(f'#!/bin/sh\nexec {PROGRAM} "$@" <>{os.ttyname(terminal)}\n')
    on_terminal.chmod(0o755)
    ways = {"sigquit": {"stop": lambda wrapper: wrapper.send_signal(signal.SIGQUIT)},
            "ctrl-c": {"stop": lambda _: os.write(keyboard, b"\x03"), "program": on_terminal},
            "ctrl-backslash": {"stop": lambda _: os.write(keyboard, b"\x1c"), "program": on_terminal}}
    for number, (name, keywords) in enumerate(ways.items(), 1):
        signalled(site, name, *jobs, **keywords).kill()
        until(lambda: all(site.state(job) == "waiting" for job in jobs), "the requeues")
        site.same({counts(site, job) for job in jobs}, {(0, number)}, f"{name} is a shutdown")
    site.hold("crash", *jobs, program=on_terminal).kill()
    until(lambda: all(site.state(job) == "waiting" for job in jobs), "the requeues")
    site.same([{counts(site, job) for job in jobs}, site.starts("kept")], [{(1, 3)}, ["survivor"]], "a crash on a terminal is a death")
    os.close(keyboard)
    os.close(terminal)


@scenario(only("db_scheduler", "db_scheduler_no_trigger", because="no other declared preset counts a crash"), ci=["db_scheduler"], no_watcher=True)
def shutdown_is_no_failure_of_the_task(site):
    def failures():
        until(lambda: site.state("long") == site.state("other") == "waiting", "the requeues")
        return site.db.rows("SELECT coalesce(consecutive_failures, 0), last_failure IS NOT NULL FROM scheduled_tasks ORDER BY task_instance")

    # This is what release 1.10.0 has stored.
    site.attach("--install-only", "--requeue", "picked = false, picked_by = NULL, last_heartbeat = NULL, execution_time = pg_catalog.now(), "
                "last_failure = pg_catalog.now(), consecutive_failures = coalesce(consecutive_failures, 0) OPERATOR(pg_catalog.+) 1, "
                "version = version OPERATOR(pg_catalog.+) 1")
    site.supervise(attach=("--max-deaths", "6"))
    site.hold("survivor", "kept")
    signalled(site, "deployed", "long", "other").kill()
    site.same(failures(), [(0, False)] * 3, "a shutdown is no failure")
    site.hold("crash", "long", "other").kill()
    site.same(failures(), [(0, False), (1, True), (1, True)], "a crash is one for each of its tasks")


@scenario(only("db_scheduler", "db_scheduler_no_trigger", because="no other declared preset counts a crash"), ci=["db_scheduler"], no_watcher=True)
def own_requeue_decides_the_failure_count(site):
    # Without its qualified names, the preset's --requeue has this text. A repeated setup must not take it for that.
    site.attach("--install-only", "--requeue", "picked = false, picked_by = NULL, last_heartbeat = NULL, execution_time = now(), version = version + 1")
    site.supervise(attach=("--max-deaths", "6"))
    site.hold("crash", "job").kill()
    site.await_state("job", "waiting")
    site.same(site.db.rows("SELECT coalesce(consecutive_failures, 0), last_failure FROM scheduled_tasks"), [(0, None)], "a crash is not counted")


@scenario(ci=["pg_boss", "river", "delayed_job"], no_watcher=True)
def job_waits_after_more_shutdowns(site):
    site.supervise()
    site.hold("survivor", "kept")
    deploy(site, "first")
    # The wait after the sixth is at least five minutes, so the scenario does not race with it.
    site.db.rows(f"UPDATE {site.own('deaths')} SET shutdowns = 5")
    waits = site.kind in postponed.START_COLUMNS and site.kind != "pgqueuer"  # which keeps its order
    others = ("fresh",) if waits and site.source.has_slots else ()
    sixth = signalled(site, "sixth", "long", *others)
    # A wrapper that stays must do the requeue, because one that exits may not log it.
    site.ql3("pause", site.kind, "--reason", "until the wrapper has ended")
    sixth.kill()
    site.ql3("resume", site.kind, "--reason", "it has ended")
    until(lambda: all(site.state(job) == "waiting" for job in ("long", *others)), "the requeues")
    for job in others:
        site.hold("beside", job)
        site.ok(counts(site, job) == (0, 1), "the job beside it runs again at once")
    site.same(postponed.listed(site), set(), "six shutdowns are no warning")

    explanation = site.ql3("explain", site.kind, site.ids["long"], PGTZ="Asia/Kathmandu")
    if waits:
        site.ok(0 <= postponed.minutes_left(site, "long") <= 10, "the job waits for some minutes", str(postponed.start_of(site, "long")))
        screens = {"explain": explanation}
        if site.mode == "no_watcher":
            site.supervisor.expect("postponed")
            screens["the wrapper's log"] = site.supervisor.output()
            site.ok("--postponed" not in site.supervisor.output(), "the wrapper asks nothing of the operator")
        for name, text in screens.items():
            site.has(text, f"{postponed.start_of(site, 'long'):%F %T} UTC", f"{name} has the time")
            site.has(text, "after 6 shutdowns", f"{name} has the cause")
        site.ql3(*shlex.split(re.search(r"ql3 (requeue .*)", explanation)[1]), "--yes")
        deploy(site, "seventh")
        site.same(postponed.listed(site), {site.ids["long"]}, "the seventh is a warning")
        site.has(site.ql3("status"), "liveness check", "which names the likely cause")
        site.same(postponed.results(site, "--yes"), {site.ids["long"]: "requeued"}, "the command ends that wait too")
    else:
        site.ok("postponed" not in explanation, "this source does not wait", explanation)
    site.hold("last", "long")
    site.finish("long", *others, "kept")
    site.same([counts(site)[0], site.starts("kept")], [0, ["survivor"]], "all jobs finish, and none has a death")


@scenario(only("pgqueuer", because="the other sources either wait, or have no start time"), no_watcher=True)
def deploys_keep_the_order(site):
    site.supervise()
    site.hold("survivor", "kept")
    deploy(site, "first")
    site.db.rows(f"UPDATE {site.own('deaths')} SET shutdowns = 5")
    deploy(site, "sixth")
    site.add("later")
    site.work("last")
    until(lambda: "last" in site.starts("long") + site.starts("later"), "a start")
    site.same([site.starts("long")[-1], site.starts("later")], ["last", []], "no later job overtakes one that deploys have interrupted")


@scenario(only("delayed_job", because="a library's backoff would need real time"), no_watcher=True)
def wait_hides_no_crash_loop(site):
    site.supervise(attach=("--max-deaths", "9"))
    spread.control_delays(site, "0", "0")
    for name in "abc":
        site.hold(name, "long").kill()
        site.await_state("long", "waiting")
    site.db.rows(f"UPDATE {site.own('deaths')} SET shutdowns = 9")
    deploy(site, "deployed")
    site.same([postponed.listed(site), len(site.json("status")["crash_loops"])], [{site.ids["long"]}, 1], "both are reported")
    postponed.results(site, "--yes")
    site.hold("last", "long")
    site.finish("long")


@scenario(postponed.postpones, ci=["oban"], no_watcher=True)
def later_shutdowns_postpone_the_last_attempt(site):
    postponed.prepare(site)
    deploy(site, "first")
    site.db.rows(f"UPDATE {site.own('deaths')} SET shutdowns = 20")
    for name in ("second", "third"):
        deploy(site, name)
    site.ok(counts(site) == (2, 20) and postponed.minutes_left(site, "long") in postponed.MINUTES, "as two deaths do", str(counts(site)))
    site.has(site.ql3("explain", site.kind, site.ids["long"]), "liveness check", "explain names the likely cause")
    site.same(site.starts("kept"), ["survivor"], "the other job keeps running")


@scenario(ci=["river"], no_watcher=True)
def container_is_killed_after_the_signal(site):
    site.supervise()
    options = ("--presume-dead", "12s")
    victim = signalled(site, "victim", options=options, host="web-1")
    site.hold("witness", "kept", options=options)
    victim.vanish()
    site.await_state("long", "waiting")
    site.same(counts(site), (0, 1), "the signal's record survives the wrapper")


@scenario(ci=["graphile_worker"], no_watcher=True)
def crash_after_a_signal(site):
    site.supervise()
    survivor = signalled(site, "survivor", "late")
    site.db.rows(f"UPDATE {site.own('incarnations')} SET shutdown_until = shutdown_until - interval '24 h'")
    site.same(site.listed("late", "incarnation_silence"), ({"shutdown": True},), "a grace period of a day is still a shutdown")
    site.db.rows(f"UPDATE {site.own('incarnations')} SET shutdown_until = shutdown_until - interval '1 h'")
    until(lambda: site.incarnation(survivor, "renewed_at > shutdown_until"), "a later renewal")
    faulty = signalled(site, "faulty", "fault")
    site.same(site.listed("late", "incarnation_silence"), (None,), "a signal that the worker has survived excuses nothing")
    site.same(site.listed("fault", "incarnation_silence"), ({"shutdown": True},), "a recent one does")
    site.db.rows(f"UPDATE {site.own('incarnations')} SET wait_status = 11 WHERE pid = %s", faulty.pid)
    site.same(site.listed("fault", "incarnation_silence"), (None,), "unless the worker ends with a segmentation fault")


@scenario(needs_failed_state, ci=["tasks"], no_watcher=True)
def endless_shutdowns_are_deaths(site):
    site.supervise(attach=("--max-deaths", "1", *NO_WAIT))
    deploy(site, "first")
    site.db.rows(f"UPDATE {site.own('deaths')} SET shutdowns = 19")
    deploy(site, "twentieth")
    site.same([site.state("long"), counts(site)], ["waiting", (0, 20)], "20 shutdowns are excused")
    deploy(site, "next")
    site.same([site.state("long"), counts(site)], ["failed", (1, 20)], "the next is a death")


@scenario(only("supervise", because="the test writes to the history, which ql3 watch keeps privately"), ci=["river"], extended=True)
def endless_shutdowns_are_reported(site):
    site.supervise()
    deploy(site, "first")
    site.admin.rows("""INSERT INTO ql3.judgements OVERRIDING USER VALUE
                       SELECT (jsonb_populate_record(j, jsonb_build_object('run_id', 'earlier ' || n))).*
                         FROM ql3.judgements AS j, generate_series(1, 21) AS n WHERE result = 'concluded'""")
    site.has(site.ql3("status"), "outlasts the grace period", "status names the likely cause")
    site.same(len(site.json("status")["crash_loops"]), 1, "and lists the job")
    site.hold("last", "long")
    site.finish("long")
    site.same(site.json("status")["crash_loops"], [], "until it has finished")


@scenario(gives_attempts_back, ci=["pg_boss"], no_watcher=True)
def spare_deploys(site):
    site.supervise(attach=NO_WAIT)
    deploy(site, "first")
    site.hold("crash", "long").kill()
    site.await_state("long", "waiting")
    site.last_attempt("long")
    for name in ("last", "again"):
        deploy(site, name)
        site.same(site.state("long"), "waiting", "a deploy does not use up the last attempt")
    site.attach("--no-spare-deploys")
    deploy(site, "unspared")
    site.same([site.state("long"), site.db.value(f"SELECT was_sparable FROM {site.own('deaths')}")], ["failed", True], "with --no-spare-deploys, it does")
    site.has(site.ql3("doctor", codes=(0, 1)), "--spare-deploys", "and doctor suggests it")


@scenario(gives_attempts_back, ci=["river"], no_watcher=True)
def single_attempt_is_never_repeated(site):
    site.supervise()
    site.add("long")
    site.last_attempt("long")
    deploy(site, "only")
    site.same(site.state("long"), "failed", "the job fails")


@scenario(only("tasks", because="the other sources do not differ in this"))
def table_cannot_be_spared(site):
    site.supervise()
    site.has(site.attach("--spare-deploys"), "cannot give its jobs an attempt back", "attach says so")


@scenario(only("tasks", "tasks_no_trigger", because="no other table is the application's own"), ci=["tasks"], no_watcher=True)
def printed_options_spare_a_table(site):
    said = site.ql3("setup", "--dry-run", *site.source.watch_options)
    site.supervise()
    site.attach(*shlex.split(re.search(r"--requeue .* --max-deaths \d+", said)[0]))
    site.ok("raise the job's limit" not in site.attach(), "the advice is not repeated")
    site.add("long")
    site.sql("UPDATE tasks SET attempts = 1, max_attempts = 2")
    for name in "abc":
        deploy(site, name)
    site.hold("last", "long")
    site.finish("long")
    site.same(site.starts("long"), [*"abc", "last"], "a job in its last attempt survives three deploys")


@scenario(ci=["procrastinate"], extended=True)
def eviction(site):
    cluster = Cluster(site, "disk", "node", "spot")
    by_kubelet = [{"type": "DisruptionTarget", "status": "True", "reason": "TerminationByKubelet"}]
    for name, status, wanted in (("disk", {"reason": "Evicted"}, (1, 0)), ("node", {"reason": "Terminated"}, (0, 1)),
                                 ("spot", {"phase": "Succeeded"}, (0, 1))):
        worker = signalled(site, name, name, options=("--no-freeze", "--lease", "3s"), host=name)
        until(lambda worker=worker: site.incarnation(worker, "renewed_at > started_at + interval '2 s'"), "the job to be older than a stamp")
        site.ql3("pause", site.kind, "--reason", "until the pod has ended")
        worker.kill()
        cluster.end(name, **status, conditions=by_kubelet, message="any text")
        site.ql3("resume", site.kind, "--reason", "it has")
        site.await_state(name, "waiting")
        site.same(counts(site, name), wanted, f"the status {status} is a {'death' if wanted[0] else 'shutdown'}")
        successor = site.hold(f"after-{name}", name)
        site.finish(name)
        successor.kill()
