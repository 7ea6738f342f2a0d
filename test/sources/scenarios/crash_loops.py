"""The operator sees a job of --table in its crash delay, and one that restarted workers keep taking back."""

from suite import only_tables, scenario, until
from suite.sessions import SessionWorker

from scenarios.spread import control_delays, die_once


def hides_delayed_jobs(source, _):
    return None if source.is_table else "the library gets a delayed job back at once"


def findings(site, check):
    return [each for each in site.json("doctor", codes=None)["findings"] if each["check"] == check]


def said(site, *words, codes=None):
    return " ".join(site.ql3(*words, codes=codes).split())


@scenario(hides_delayed_jobs, no_watcher=True, extended=True)
def delayed_job_is_visible(site):
    site.supervise()
    control_delays(site, "0", "90 min")
    site.hold("survivor", "kept")
    die_once(site, "bad")
    second = site.hold("second", "bad")
    site.same(findings(site, "delayed"), [], "a live job is not delayed")
    second.kill()
    job = ("--", site.kind, site.ids["bad"])
    [finding] = until(lambda: findings(site, "delayed"), "the finding")
    site.same((finding["level"], site.listed("bad", "id")), ("warn", None), "doctor warns, and the source hides the job")
    site.has(said(site, "status"), f"job {job[2]} is due in 1 h", "status names it")
    site.ok(until(lambda: not site.json("status")["attention"], "a quiet status"), "it fails no check")
    site.ok(until(lambda: "is delayed: 2 of its workers" in said(site, "explain", *job), "the explanation"), "explain knows it")
    for options in (), ("--json",), ("--stop-worker",):
        site.has(said(site, "requeue", "--reason", "it is urgent", "--yes", *options, *job, codes=(1,)), "is due in 1 h", f"requeue {options} has the time")

    if site.mode == "no_watcher":
        site.ql3("park", "--reason", "it crashes", *job)
        site.has(said(site, "explain", *job), "It is parked", "park accepts it")
        site.same(findings(site, "park_outlived"), [], "and doctor does not take its run for ended")
    site.sql("UPDATE delays SET crash = '0'")
    if site.mode == "no_watcher":
        site.hold("bystander", "other").kill()
        site.await_state("other", "waiting")
        site.same(site.state("bad"), "running", "the park outlasts the delay")
        site.ql3("release", "--reason", "it is fixed", *job)
    site.await_state("bad", "waiting")
    site.same((findings(site, "delayed"), site.starts("kept")), ([], ["survivor"]), "the finding ends with the requeue")


@scenario(only_tables, ci=["delayed_job"], no_watcher=True)
def retaken_job_is_a_crash_loop(site):
    site.supervise()
    site.ql3("pause", site.kind, "--reason", "each restarted worker must come before ql3")
    ends = ("silent", "exited", "deployed")
    site.add(*ends, "edited")
    workers = {job: SessionWorker(site) for job in site.ids}
    for job, worker in workers.items():
        worker.take(job)
    for _ in range(3):
        site.same(findings(site, "crash_loop"), [], "up to two lost takers are no loop")
        workers["silent"].db.connection.close()
        site.sql(f"UPDATE {site.own('incarnations')} SET renewed_at = now() - interval '61 min' WHERE id ^@ %(tag)s", tag=workers["silent"].tag)
        workers["exited"].die()
        workers["deployed"].call("shutdown(%s, '1 hour')", workers["deployed"].tag)
        workers["deployed"].die()
        for job in ends:
            workers[job] = SessionWorker(site)
            workers[job].take_over(job)
        for _ in range(2):
            editor = SessionWorker(site)
            editor.edit("edited")
            editor.die()

    [finding] = findings(site, "crash_loop")
    site.ok(finding["level"] == "fail" and "unique name" in finding["fix"], "doctor fails, and advises unique names", str(finding))
    site.has(said(site, "status"), f"2 jobs of kind {site.kind} in a crash loop", "status counts the jobs")
    looping = [job for job, key in site.ids.items() if "is in a crash loop" in said(site, "explain", "--", site.kind, key)]
    site.same(looping, ["silent", "exited"], "neither deploys nor dead editors make a loop")
    site.same(site.sql(f"TABLE {site.own('deaths')}"), [], "no death is counted")
    for job, worker in workers.items():
        worker.finish(job)
    site.ql3("resume", site.kind, "--reason", "the jobs have ended")
    site.same(findings(site, "crash_loop"), [], "the finding ends with the jobs")
