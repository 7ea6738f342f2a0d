"""While every job has a live wrapper, ql3 watch reads only the pulse. With this --recheck, nothing else would start a survey."""

from presets.queues import QUEUES
from suite import needs_trigger, only, scenario, until
from watched import DEAD, PROBE
from wrapped import start_pooler

RARELY = ("--recheck", "5min")
only_watch = only("watch", because="the role of ql3 supervise cannot read a preset's tables")


def await_rest(site):
    """Returns once three pulses have been read without a read of the source, each of which checks for damage."""
    def calls():
        return [site.admin.value("SELECT coalesce(pg_stat_get_function_calls(%s::regproc), 0)", site.own(name)) for name in ("pulse", "intact")]

    def has_rested():
        pulses, reads = calls()
        until(lambda: calls()[0] >= pulses + 3, "three pulses")
        return calls()[1] == reads

    return until(has_rested, "the rest")


def watch(site, *options, **environment):
    site.admin.rows(f"ALTER DATABASE {site.database} SET track_functions = 'pl'")
    site.supervise(*RARELY, *options, **environment)


@scenario(needs_trigger, only_watch, lambda source, _: "its jobs name a PID, which the probe checks" if source.kind == "solid_queue" else None)
def exit_without_a_notification(site):
    pooler = start_pooler(site.server, add_host=True, user="app")
    watch(site, QL3_DSN=f"host={pooler.host} port={pooler.port} user=app dbname={site.database}")
    victim = site.hold("victim", "lost")
    site.ok(await_rest(site), "the watcher does not read the jobs of a live wrapper")
    victim.kill()
    site.ok(until(lambda: site.state("lost") == "waiting", "the requeue"), "an exit ends the rest, also behind a pooler")


@scenario(only("procrastinate", "river", "oban", because="the test needs an unwrapped worker that names its process"), only_watch)
def worker_without_a_wrapper(site):
    watch(site, "--probe", PROBE)
    site.hold("wrapped", "kept")
    await_rest(site)
    (job,) = site.add("lost")
    with site.connect(application_name=DEAD).connection.cursor() as cursor:
        cursor.execute(next(queue for queue in QUEUES if queue.kind == site.kind).fetch, {"id": job, "name": DEAD})
    site.ok(until(lambda: site.state("lost") == "waiting", "the requeue"), "the job of a dead process is found without any exit record")
