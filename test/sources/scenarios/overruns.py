"""--max-runtime stops at most two workers for a job that always hangs."""

from suite import only, scenario, until

QUICK = ("--no-freeze", "--lease", "6s")
# What a worker does on SIGTERM if it returns its jobs to the queue, as River does with SoftStopTimeout.
RETURN = {
    "river": "UPDATE river_job SET state = 'available', attempt = attempt - 1",
    "oban": "UPDATE oban_jobs SET state = 'available', attempt = attempt - 1",
    "solid_queue": """WITH released AS (DELETE FROM solid_queue_claimed_executions RETURNING job_id)
                      INSERT INTO solid_queue_ready_executions (job_id, queue_name, created_at)
                      SELECT job_id, 'default', localtimestamp FROM released""",
    "tasks": "UPDATE tasks SET status = 'queued', attempts = attempts - 1"}


def overrun(site, name, on_sigterm=None):
    """Kills the worker instead of waiting for the end of its grace period."""
    worker = site.hold(name, "hung", options=QUICK)
    worker.expect("has overrun --max-runtime")
    if on_sigterm and "within 25s" in worker.output():
        session = site.connect(application_name=site.incarnation(worker, "left(id, 20)"))
        session.rows(on_sigterm)
        session.connection.close()
    worker.kill()


def check_end(site, can_fail):
    until(lambda: site.state("hung") != "running" or (site.listed("hung", "ql3_advice") if site.source.is_table else None) not in (None, (None,)),
          "the end of the second overrun")
    if can_fail:
        site.same(site.state("hung"), "failed", "the job fails at its second overrun")
    else:
        site.same((site.state("hung"), "overrun --max-runtime twice" in str(site.listed("hung", "ql3_advice"))), ("running", True),
                  "the job is left for the operator at its second overrun")


@scenario(ci=["laravel", "procrastinate"], no_watcher=True)
def job_always_hangs(site):
    zone = ()
    if site.source.name == "delayed_job_no_trigger":
        refusal = site.ql3("attach", *site.source.attach_options, "--max-runtime", "1s", "--install-only", "--yes", codes=(2,))
        zone = ("--started", "locked_at AT TIME ZONE 'UTC'")
        site.has(refusal, '{} "{}"'.format(*zone), "without the start's time zone, the limit is refused with its remedy")
    site.supervise(attach=("--max-runtime", "1s", *zone))
    overrun(site, "a")
    site.await_state("hung", "waiting")
    overrun(site, "b")
    check_end(site, site.source.can_fail)


@scenario(only("tasks", because="the other sources decide whether they can fail a job"))
def without_fail(site):
    site.attach("--install-only")
    site.supervise(attach=("--max-runtime", "1s", "--fail", "", "--fail-when", ""))
    overrun(site, "a")
    site.await_state("hung", "waiting")
    overrun(site, "b")
    check_end(site, can_fail=False)


@scenario(only(*RETURN, because="its workers do not return a running job on SIGTERM"), ci=["river"])
def worker_returns_the_job(site):
    site.supervise(attach=("--max-runtime", "1s"))
    for name in "ab":
        overrun(site, name, RETURN[site.kind])
    check_end(site, can_fail=True)
