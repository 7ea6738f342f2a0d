"""While every job has a live wrapper, ql3 watch reads only the pulse. With this --recheck, nothing else would start a survey."""

from examined import JOBS, TABLE
from presets.queues import QUEUES
from sightings import sighting_of_the_dead
from suite import needs_trigger, only, scenario, until
from watched import DEAD, PROBE
from wrapped import start_pooler

from scenarios.doctor import WAITING
from scenarios.hosts import Cluster, in_pod
from scenarios.stalls import await_restart, stalled_worker

RARELY = ("--recheck", "5min")
only_watch = only("watch", because="the role of ql3 supervise cannot read a preset's tables")


def await_calls(site, called, spared, count, meanwhile=lambda: None):
    """Returns once one function of the preset has had so many calls without a call of the other."""
    def calls():
        meanwhile()
        return [site.admin.value("SELECT coalesce(pg_stat_get_function_calls(%s::regproc), 0)", site.own(name)) for name in (called, spared)]

    def is_spared():
        before = calls()
        until(lambda: calls()[0] >= before[0] + count, f"calls of {called}")
        return calls()[1] == before[1]

    return until(is_spared, f"a time without a call of {spared}")


def await_rest(site):
    """Each read of the source checks for damage."""
    return await_calls(site, "pulse", "intact", 3)


def count_calls(site):
    site.admin.rows(f"ALTER DATABASE {site.database} SET track_functions = 'pl'")


def watch(site, *options, **environment):
    count_calls(site)
    site.supervise(*RARELY, *options, **environment)


@scenario(needs_trigger, only_watch, lambda source, _: "its jobs name a PID, which the probe checks" if source.kind == "solid_queue" else None)
def exit_without_a_notification(site):
    pooler = start_pooler(site.server, add_host=True, user="app")
    watch(site, QL3_DSN=f"host={pooler.host} port={pooler.port} user=app dbname={site.database}")
    victim = site.hold("victim", "lost")
    site.ok(await_rest(site), "the watcher does not read the jobs of a live wrapper")
    victim.kill()
    site.ok(until(lambda: site.state("lost") == "waiting", "the requeue"), "an exit ends the rest, also behind a pooler")


def watch_beside_an_empty_queue(site, *options, attach=()):
    """Empty queues take turns at being read. The other one keeps the turn, because its pulse never changes."""
    site.attach(*attach, "--install-only")
    site.db.rows(JOBS.replace("jobs", "other"))
    site.ql3("attach", "--table", "other", *TABLE[2:], "--install-only", "--yes")
    site.db.rows("CREATE OR REPLACE FUNCTION ql3_queue_other.ql3_other_pulse() RETURNS text LANGUAGE sql AS $$ SELECT '' $$")
    watch(site, *options)


def await_vacancy(site):
    """Returns once changes of the pulse cause no read of the source."""
    return await_calls(site, "is_vacant", "intact", 2, lambda: site.db.rows(f"UPDATE {site.own('takers')} SET noted_at = now()"))


@scenario(needs_trigger, only_watch, extended=True)
def first_job_of_an_empty_queue(site):
    watch_beside_an_empty_queue(site)
    site.ok(await_vacancy(site), "the watcher does not read a queue without records")
    site.hold("victim", "lost").kill()
    site.ok(until(lambda: site.state("lost") == "waiting", "the requeue"), "it finds the queue's first job")


@scenario(only("tasks", because="this rule does not depend on the source"), only_watch, timed=True, extended=True)
def stall_of_an_empty_queue(site):
    watch_beside_an_empty_queue(site, attach=("--restart-stalled", "3s", *WAITING))
    worker = stalled_worker(site, "stalled")
    site.db.rows(f"SELECT {site.own('prune')}(); UPDATE {site.own('takers')} SET noted_at = now()")
    await_calls(site, "pulse", "requeue", 3)
    site.add("due")
    await_restart(site, worker)


@scenario(only("procrastinate", "river", "oban", because="the test needs an unwrapped worker that names its process"), only_watch)
def worker_without_a_wrapper(site):
    watch(site, "--probe", PROBE)
    site.hold("wrapped", "kept")
    await_rest(site)
    lose_unwrapped_job(site)


@scenario(only("river", "oban", because="the test needs an unwrapped worker that leaves no record"), only_watch, extended=True)
def unwrapped_worker_of_an_empty_queue(site):
    watch_beside_an_empty_queue(site, "--probe", PROBE)
    await_vacancy(site)
    lose_unwrapped_job(site)


def lose_unwrapped_job(site):
    site.admin.rows(sighting_of_the_dead(site.db.value("SELECT relnamespace::regnamespace::text FROM pg_class WHERE relname = 'ql3_watch_sightings'")))
    (job,) = site.add("lost")
    with site.connect(application_name=DEAD).connection.cursor() as cursor:
        cursor.execute(next(queue for queue in QUEUES if queue.kind == site.kind).fetch, {"id": job, "name": DEAD})
    site.ok(until(lambda: site.state("lost") == "waiting", "the requeue"), "the job of a dead process is found without any exit record")


@scenario(only("procrastinate", "tasks", because="one preset and one table stand for the sources whose jobs name no host"), only_watch, extended=True)
def rest_under_kubernetes(site):
    count_calls(site)
    cluster = Cluster(site, "victim", options=RARELY)
    victim = in_pod(site, "victim")
    site.ok(await_rest(site), "the watcher does not read the jobs of a live wrapper in a pod")
    victim.vanish()
    cluster.end("victim")
    site.ok(until(lambda: site.state("victim") == "waiting", "the requeue"), "the end of the pod ends the rest")


@scenario(only("river_no_trigger", because="the test needs one source that the watcher reads in every pass"), only_watch, extended=True)
def plans_are_kept(site):
    count_calls(site)
    site.supervise("--interval", "200ms")
    victim = site.hold("victim", "lost")
    site.ok(await_calls(site, "intact", "intact_when_planned", 4), "the source is read without being planned")
    site.admin.rows("SELECT pg_terminate_backend(pid) FROM pg_stat_activity"
                    " WHERE datname = current_database() AND application_name ~ '^ql3($| (?!run))'")
    site.ok(await_calls(site, "intact", "intact_when_planned", 4), "also after the watcher has lost its sessions")
    victim.kill()
    site.ok(until(lambda: site.state("lost") == "waiting", "the requeue"), "such a read finds a death")
