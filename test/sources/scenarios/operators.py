"""An operator's actions on a queue that has no control database."""

from suite import only, scenario, until


@scenario(only("no_watcher", because="a supervisor's host uses its control database"), ci=["pg_boss"], no_watcher=True)
def parked_job_is_requeued_by_hand(site):
    site.environment["QL3_POSTGRES_BIN"] = "/nonexistent"
    site.set_up()
    victim = site.hold("victim", "lost")
    site.hold("survivor", "kept")
    lost, kept = site.ids["lost"], site.ids["kept"]

    def requeue(*ids):
        return [each["result"] for each in site.json("requeue", site.kind, *ids, "--reason", "it is checked", "--yes", codes=(0, 1))]
    site.ql3("park", site.kind, lost, "--reason", "it is suspect")
    site.same(requeue(lost, kept, "no such id"), ["alive", "alive", "stale"], "live jobs are refused, parked or not")
    victim.kill()
    until(lambda: site.listed("lost", "incarnation_state") == ("exited",), "the death")
    site.same(requeue(lost, kept), ["requeued", "alive"], "the wrappers have left the parked job to the operator")
    site.same([site.state("lost"), site.state("kept"), site.json("status")["parked"]], ["waiting", "running", []], "its park has ended")
