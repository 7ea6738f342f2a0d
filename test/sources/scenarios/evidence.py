"""A death has the same evidence, whoever recovers its job."""

from suite import only, scenario, until
from suite.sessions import SessionWorker

from scenarios import pools

COMMON = {"incarnation", "ended", "observed", "host", "missing_since", "summary"}
# How each worker's row ends, and the further keys of its evidence.
DEATHS = {
    "killed": ("ended_at = now(), released_at = now(), how = 'exited', wait_status = 9", {"signal": 9}),
    "failed": ("ended_at = now(), released_at = now(), how = 'exited', wait_status = 768", {"exit_status": 3}),
    "deployed": ("ended_at = now(), released_at = now(), how = 'exited', wait_status = 15, shutdown_until = now() + '1 h'",
                 {"signal": 15, "shutdown": True}),
    "expired": ("ended_at = now(), released_at = now(), how = 'expired'", {}),
    "presumed": ("presume_after = '1 min', presumed_at = now(), presumed_on = pg_postmaster_start_time(), presumed_by = 'silent'",
                 {"rule": "silent", "presumption": 'is presumed dead by the rule "silent": it has been silent for 60 s'})}
in_a_table = only("tasks", because="every source shares this definition")


def evidence_of(site, job):
    """Returns the keys that every death has, and the others with their values. A fate is the result, and no evidence."""
    history = "ql3.history" if site.mode == "supervise" else "ql3_watch_public.ql3_watch_history"
    evidence = until(lambda: site.admin.value(f"SELECT evidence FROM {history} WHERE id = %s AND verdict = 'not_running'", site.ids[job]), "the history")
    return evidence.keys() & COMMON, {key: value for key, value in evidence.items() if key not in COMMON | {"fate"}}


@scenario(in_a_table, no_watcher=True)
def ends_of_a_worker(site):
    site.supervise()
    site.add("kept", *DEATHS)
    SessionWorker(site).take("kept")
    for job, (assignments, _) in DEATHS.items():
        worker = SessionWorker(site)
        worker.take(job)
        worker.db.connection.close()
        site.sql(f"UPDATE {site.own('incarnations')} SET {assignments} WHERE left(id, 20) = %(tag)s", tag=worker.tag)
    for job, (_, further) in DEATHS.items():
        site.same(evidence_of(site, job), (COMMON, further), f"the evidence of a worker that was {job}")
    site.same(site.listed("kept", "incarnation_silence"), (None,), "a live worker has none")


@scenario(only("river", because="a stop's evidence does not depend on the source"), no_watcher=True)
def stop_for_another_job(site):
    site.supervise()
    site.await_renewal(site.hold("victim", "hung", "beside"))
    site.stop_worker("hung", "0s").wait()
    common, further = evidence_of(site, "beside")
    site.same((common, further.get("stopped_for")), (COMMON, [site.ids["hung"]]), "the evidence names the job that the stop was for")


@scenario(in_a_table, no_watcher=True, extended=True)
def end_of_a_child(site):
    pools.supervise_with_pids(site)
    site.add("lost", "kept")
    pool = pools.start_pool(site, 2)
    victim, _ = pools.pid_of(site, "lost"), pools.pid_of(site, "kept")
    pools.kill_children(site, pool, victim)
    site.same(evidence_of(site, "lost"), (COMMON, {}), "the evidence of a child's exit")
