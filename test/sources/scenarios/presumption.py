"""ql3 run --presume-dead. test/t/wrapper/silent_deaths has the matrix of events, which does not depend on the source."""

import re
import signal
import urllib.request

from river_site import PROCESS
from suite import PROGRAM, needs_slots, only, scenario, send, until
from tap import DEADLINE

PRESUME = ("--presume-dead", "12s")
# On the watcher's own host, the process probe would see a worker of Solid Queue, and evidence outranks a presumption.
ELSEWHERE = "web-1"


def hold(site, name, *jobs, **keywords):
    worker = site.hold(name, *jobs, options=PRESUME, **keywords)
    until(lambda: site.incarnation(worker, "tag_seen"), "the wrapper to see its tag")
    return worker


@scenario(ci=["river", "solid_queue"], no_watcher=True)
def killed_container(site):
    site.supervise("--metrics", "127.0.0.1:0", "--json")
    victim = hold(site, "victim", "lost", host=ELSEWHERE)
    hold(site, "survivor", "kept")
    victim.vanish()
    site.await_state("lost", "waiting")
    site.hold("spare", "lost")
    site.same((site.starts("lost"), site.starts("kept")), (["victim", "spare"], ["survivor"]), "only the dead worker's job runs again")
    site.same(site.incarnation(victim, "(forfeited, ended_at)::text"), "(t,)", "the wrapper is forfeited, and no end is recorded")

    rule = site.incarnation(victim, "presumed_by")
    label = f'presumed dead by the rule "{rule}"'
    site.ok(site.supervisor.expect(label), "the log names the rule")
    site.has(site.ql3("explain", site.kind, site.ids["lost"]), label, "so does ql3 explain")
    if site.mode == "no_watcher":
        return
    site.ok(site.supervisor.expect(f'"presumed":"{rule}"'), "and the JSON report")
    metrics = f"http://127.0.0.1:{re.search('metrics on port ([0-9]+)', site.supervisor.output())[1]}/metrics"
    sample = f'ql3_presumed_total{{cell="1",kind="{site.kind}",rule="{rule}"}} 1'
    site.ok(until(lambda: sample in urllib.request.urlopen(metrics).read().decode(), sample), "and the metrics")
    if site.mode == "supervise":
        evidence = site.admin.value("SELECT evidence FROM ql3.history WHERE result = 'concluded'")
        site.same([evidence[key] for key in ("ended", "observed", "rule")], ["presumed", False, rule], "and the history")


@scenario(no_watcher=True)
def wrapper_returns_too_late(site):
    site.supervise()
    victim = hold(site, "victim", "lost", host=ELSEWHERE)
    hold(site, "witness", "kept")
    paused = victim.tree()
    send(paused, signal.SIGSTOP)
    site.await_state("lost", "waiting")
    send(paused[:2], signal.SIGCONT)
    site.same(victim.wait(DEADLINE), 137, "the wrapper kills its worker")
    site.same(site.incarnation(victim, "how"), "exited", "and records the exit")


@scenario(needs_slots, lambda source, _: "the test's worker exits at once on SIGTERM" if source.signs_once else None, no_watcher=True)
def killed_during_a_stop(site):
    site.supervise()
    hung, _ = site.add("hung", "other")
    worker = hold(site, "a", "hung", "other", host=ELSEWHERE)
    hold(site, "witness", "kept")
    command = site.stop_worker("hung", "10m")
    worker.expect("stopping the worker")
    worker.vanish()
    site.same([command.wait(DEADLINE), f"{hung} requeued\n" in command.output()], [0, True], "the request reports the requeue")
    site.await_state("other", "waiting")
    site.same(site.db.rows(f"SELECT split_part(job_id, '/', 1), deaths FROM {site.own('deaths')}"), [(hung, 1)],
              "only the named job is charged a death")


@scenario(only("river", because="the test needs a worker that names its process"))
def running_process_wins(site):
    site.supervise("--probe", f"river={PROCESS}")
    victim = hold(site, "victim", "job")
    hold(site, "witness", "kept")
    site.db.rows("UPDATE river_job SET attempted_by = ARRAY[%s] WHERE id = %s",
                 f"{site.incarnation(victim, 'host')}:{victim.tree()[2]}", site.ids["job"])
    paused = victim.tree()
    send(paused, signal.SIGSTOP)
    until(lambda: site.listed("job", "incarnation_state") == ("presumed",), "the presumption")
    later = hold(site, "later", "other")
    later.kill()
    site.await_state("other", "waiting")  # so a supervisor has checked since
    site.same(site.state("job"), "running", "the job stays while its process is seen")
    victim.vanish()
    site.await_state("job", "waiting")
    site.same(site.incarnation(victim, "forfeited"), False, "its end is then observed, and not presumed")


@scenario(only("tasks", because="only --table records several holders"), no_watcher=True)
def several_holders(site):
    site.supervise()
    first = hold(site, "first", "job")
    hold(site, "witness", "kept")
    second = site.start(PROGRAM, "run", *PRESUME, "--", "sh", "-c",
                        f"(echo 'UPDATE {site.source.table} SET id = id WHERE id = {site.ids['job']};'; sleep 600) | psql -X", kind=type(first))
    second.expect("UPDATE 1")
    until(lambda: site.incarnation(second, "tag_seen"), "the wrapper to see its tag")
    second.vanish()
    until(lambda: site.incarnation(second, "presumed_at IS NOT NULL"), "the presumption")
    site.same(site.listed("job", "incarnation_state"), ("running",), "a live holder keeps the job")
    first.kill()
    site.await_state("job", "waiting")
    site.ok(site.await_cause("job", "presumed dead"), "with one holder dead and one presumed dead, the job is presumed dead")
    site.same(site.incarnation(second, "forfeited"), True, "the second is forfeited")
