"""A wrapped worker's host is its name: for the operator, and for the Kubernetes probe."""

import json
import shlex
import signal
import time
import uuid

from kubernetes import TOKEN, Kubernetes, pod
from probe_server import make_certificate
from suite import PROGRAM, only, scenario, send, until

QUICK = ("--no-freeze", "--lease", "3s")


def problem(site):
    def listed():
        return next((each for each in site.json("status")["attention"] if each["state"] == "unknown"), None)
    return until(listed, "an unknown job", pause=0.5)


@scenario(ci=["graphile_worker", "tasks"], no_watcher=True)
def lost_host(site):
    site.supervise()
    victim = site.hold("victim", "lost", options=QUICK, host="web-1")
    site.hold("survivor", "kept", host="web-2")
    site.await_renewal(victim)
    victim.vanish()
    found = until(lambda: (each := problem(site))["silent_seconds"] and each, "the time of silence")
    site.same(found["host"], "web-1", "ql3 status names the host")
    status = site.ql3("status")
    site.has(status, "on web-1, silent for", "and says for how long it has been silent")
    site.has(status, "the job will not recover by itself", "and that waiting is useless")
    site.same(sorted(each["host"] for each in site.json("workers")["workers"]), ["web-1", "web-2"], "ql3 workers has both hosts")
    preview = site.ql3("requeue", site.kind, "--host", "WEB-1", "--reason", "a preview", codes=None)
    site.has(preview, f"{site.ids['lost']}: unknown", "requeue --host finds the job")
    site.ql3(*shlex.split(status.partition("has stopped: ql3 ")[2].partition("\n")[0]), "--yes")
    site.same([site.state("lost"), site.state("kept")], ["waiting", "running"], "the printed command requeues it alone")


@scenario(no_watcher=True)
def silent_worker_without_a_witness(site):
    site.supervise()
    victim = site.hold("victim", "lost", options=("--presume-dead", "1h"), host="web-1")
    site.await_renewal(victim)
    send(victim.tree(), signal.SIGSTOP)
    site.has(problem(site)["reason"], "will not recover until another worker of the same role runs", "the job awaits a witness")
    site.start(PROGRAM, "run", "--presume-dead", "1h", "--", "sleep", "600")
    site.ok(until(lambda: "recovers by itself" in problem(site)["reason"], "the new advice"), "with one, it recovers by itself")
    site.ok("ql3 requeue" not in site.ql3("status"), "and no requeue is advised")


def stamp(seconds=0):
    return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time() + seconds))


class Cluster(Kubernetes):
    """test/t/supervisor/probes_kubelet has the real kubelet."""

    def __init__(self, site, *names, options=(), **spec):
        certificate = make_certificate(f"{site.folder}/api", "DNS:localhost")
        super().__init__(certificate)
        self.born = stamp(-600)
        self.pods["jobs"] = [pod(name, created=self.born, worker={"running": {"startedAt": self.born}}) for name in (*names, "other")]
        for each in self.pods["jobs"]:
            each["metadata"]["uid"] = str(uuid.uuid4())
            each["spec"] = spec
        (site.folder / "token").write_text(TOKEN)
        site.supervise("--probe", f"{site.kind}=kubernetes:jobs", "--kubernetes-server", self.url,
                       "--kubernetes-token", site.folder / "token", "--probe-ca", f"{certificate}.pem", *options)
        until(lambda: self.watches, "the probe's watch")

    def end(self, name, event="MODIFIED", **status):
        ended = next(each for each in self.pods["jobs"] if each["metadata"]["name"] == name)
        ended["metadata"]["resourceVersion"] = str(time.time_ns())
        ended["status"] |= {"phase": "Failed", **status}
        ended["status"]["containerStatuses"][0]["state"] = {"terminated": {"exitCode": 137, "startedAt": self.born, "finishedAt": stamp()}}
        if event == "DELETED":
            self.pods["jobs"].remove(ended)
        self.announce(json.dumps({"type": event, "object": ended}).encode() + b"\n")


def in_pod(site, name):
    worker = site.hold(name, name, options=QUICK, host=name)
    site.await_renewal(worker)
    return worker


@scenario(ci=["procrastinate", "tasks"])
def pod_ends(site):
    ends = {"killed": {}, "evicted": {"reason": "Evicted"}, "deleted": {"event": "DELETED"}}
    cluster = Cluster(site, *ends)
    workers = {name: in_pod(site, name) for name in (*ends, "other")}
    until(lambda: site.incarnation(workers["other"], "renewed_at > started_at + interval '2 s'"), "the jobs to be older than a stamp")
    # One at a time, because a pod that is deleted during a list is judged by its node, and the stand-in has no nodes.
    for name, how in ends.items():
        workers[name].vanish()
        cluster.end(name, **how)
        site.await_state(name, "waiting")
        site.ok(site.supervisor.expect(f"pod {name} "), f"the job of the {name} pod is recovered")
    site.same(site.state("other"), "running", "that of a running pod is not")


def after_a_check(site):
    """Returns once a supervisor has recovered a job that was lost later."""
    site.hold("marker", "marker").kill()
    site.await_state("marker", "waiting")


@scenario(lambda source, _: "the queue names the host itself, so host names must be unique, as without the wrapper"
          if source.kind in ("oban", "river", "solid_queue") else None, extended=True)
def pod_shares_the_name_of_a_host(site):
    cluster = Cluster(site, "web-0")
    worker = in_pod(site, "web-0")
    cluster.end("web-0")
    ended = site.db.value("SELECT now()::text")
    until(lambda: site.incarnation(worker, f"renewed_at > '{ended}'::timestamptz + interval '25 s'"), "later renewals")
    site.same(site.state("web-0"), "running", "the job stays while its wrapper renews")
    send(worker.tree(), signal.SIGSTOP)
    problem(site)
    after_a_check(site)
    site.same(site.state("web-0"), "running", "and after its wrapper has gone silent")


@scenario(extended=True)
def host_network(site):
    cluster = Cluster(site, "agent", hostNetwork=True, nodeName="node-1")
    worker = in_pod(site, "node-1")
    send(worker.tree(), signal.SIGSTOP)
    for name in ("agent", "other"):
        cluster.end(name)
    problem(site)
    after_a_check(site)
    site.same(site.state("node-1"), "running", "the end of a node's pods says nothing about a worker with the node's name")


@scenario(only("tasks", because="only --table has doubts about a job's holder"))
def pod_of_a_dispatcher(site):
    cluster = Cluster(site, "dispatcher")
    site.add("first", "second")
    dispatcher = site.hold("dispatcher", "first", "second", options=QUICK, host="dispatcher")
    site.await_renewal(dispatcher)
    site.db.rows(f"DELETE FROM {site.source.table} WHERE id = %s", site.ids["first"])  # another process ends its job
    dispatcher.vanish()
    cluster.end("dispatcher")
    site.has(problem(site)["reason"], "will not recover by itself", "the job is unknown")
    until(lambda: problem(site)["silent_seconds"] > 8, "further checks")
    site.same(site.state("second"), "running", "it may have been handed on, and is not requeued")
    site.outcome.excused.add("jobs_handed_on")
