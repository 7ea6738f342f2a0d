"""A dead worker's job runs again, and a live worker's job does not."""

from probe_server import ProbeServer
from suite import PROGRAM, only, scenario, until
from tap import vital


@scenario(ci="all", no_watcher=True)
def killed_worker(site):
    site.supervise()
    victim = site.hold("victim", "lost")
    site.hold("survivor", "kept")
    if site.source.job_type:
        site.same(site.listed("lost", "job_kind"), (site.source.job_type,), "the source has the job's type")
    victim.kill()
    site.await_state("lost", "waiting")
    if site.kind == "db_scheduler":
        site.same(site.db.value("SELECT sum(consecutive_failures) FROM scheduled_tasks"), 1, "the library's failure count grows")
    site.hold("spare", "lost")
    site.finish("lost", "kept")
    site.same((site.starts("lost"), site.starts("kept")), (["victim", "spare"], ["survivor"]),
              "the dead worker's job runs again and finishes, and the other runs once")


@scenario(ci=["pgqueuer"], no_watcher=True)
def idle_worker_is_woken(site):
    """The pgqueuer worker of these tests never polls."""
    site.supervise()
    victim = site.hold("victim", "lost")
    site.hold("spare", "first")
    site.finish("first")
    victim.kill()
    site.await_start("spare", "lost")
    site.same(site.starts("lost"), ["victim", "spare"], "a worker that was idle takes the job")


@scenario(no_watcher=True, timed=True)
def expired_lease(site):
    site.supervise()
    # On this host, the process probe would find the end of Solid Queue's worker first.
    victim = site.hold("victim", "lost", options=("--lease", "10s"), host="far" if site.kind == "solid_queue" else None)
    site.hold("survivor", "kept", options=("--lease", "10s", "--no-freeze"))
    until(lambda: site.incarnation(victim, "freezes"), "the first renewal")
    victim.vanish()
    site.await_state("lost", "waiting")
    site.same((site.incarnation(victim, "how"), site.state("kept")), ("expired", "running"),
              vital("only the job of a host that has vanished is requeued, by its lease"))


@scenario(ci=["db_scheduler", "delayed_job", "django_tasks_db", "pgqueuer"], no_watcher=True)
def death_limit(site):
    site.supervise(attach=("--max-deaths", "1"))
    site.hold("doomed", "poison").kill()
    if site.source.can_fail:
        site.await_state("poison", "failed", "waiting")
        site.same(site.state("poison"), "failed", "the job fails at its last death")
    else:
        until(lambda: "--max-deaths" in str(site.listed("poison", "ql3_advice")), "the advice about the limit")
        site.same(site.state("poison"), "running", "the job is left for the operator at its last death")


@scenario(only("laravel", because="only Laravel checks its attempt limit when it takes a job"), no_watcher=True)
def library_fails_the_job(site):
    site.supervise()
    site.hold("doomed", "poison").kill()
    site.work("last", TRIES="1")
    failure = site.folder / "poison.failed"
    until(lambda: failure.exists() and "MaxAttemptsExceededException" in failure.read_text(), "the call of failed()")
    site.same(site.starts("poison"), ["doomed"], "a job with one try does not run again")


@scenario(lambda source, _: None if source.needs_tag_url else "the driver reads PGAPPNAME",
          lambda source, _: "pg-boss records its own host and PID" if source.kind == "pg_boss" else None, ci=["pgqueuer"])
def tag_is_dropped(site):
    site.supervise()
    site.add("lost")
    worker = site.start(PROGRAM, "run", "--no-freeze", "--", *site.source.worker(1), WORKER="untagged")
    site.await_start("untagged", "lost")
    until(lambda: any(each["check"] == "tag_overridden" for each in site.json("status")["attention"]), "the cause in ql3 status")
    site.ok("start it with" not in site.ql3("status"), "ql3 status names the tag, and does not advise the wrapper that is in use")
    site.ok(worker.expect("pass --tag-url"), "the wrapper names the remedy")


@scenario(only("watch", because="only ql3 watch has --on-recovery"))
def recovery_is_announced(site):
    receiver = ProbeServer()
    site.supervise("--on-recovery", receiver.url())
    victim = site.hold("victim", "lost")
    site.hold("survivor", "kept")
    victim.kill()
    site.await_state("lost", "waiting")
    until(lambda: receiver.requests and not site.db.rows(f"TABLE {site.own('outbox')}"), "the delivery")
    events = [request.candidate for request in receiver.requests]
    site.same({(event["kind"], event["id"], event["fate"]) for event in events}, {(site.kind, site.ids["lost"], "requeued")},
              "the receiver learns of the dead worker's job, and of no other")
    key = " AND ".join(f'"{column}"::text = %s' for column in events[0]["key"])
    table = "solid_queue_jobs" if site.kind == "solid_queue" else site.source.table
    site.same(site.db.value(f"SELECT count(*) FROM {table} WHERE {key}", *events[0]["key"].values()), 1, "the key finds the job's row")
    receiver.close()
