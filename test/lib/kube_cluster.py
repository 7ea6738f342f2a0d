"""A real etcd and kube-apiserver on loopback. There is no kubelet: tests write the status of pods and nodes."""

import atexit
import http.client
import json
import os
import secrets
import socket
import ssl
import subprocess
import time
from datetime import datetime, timezone

from probe_server import make_certificate
from tap import DEADLINE, ROOT, until

VERSION = "1.34.3"
PACKAGES = [f"kubernetes-server={VERSION}", "etcd=3.4.16"]
LEASES = "/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases"
RBAC = "/apis/rbac.authorization.k8s.io/v1"
# The permissions that docs/5-extend/probes.md recommends, and the least that works.
FULL_ACCESS = {"pods": ["list", "watch"], "nodes": ["get", "list"], "leases": ["get", "list"]}
LIST_ONLY = {"pods": ["list"]}


def stamp(offset=0, form="%Y-%m-%dT%H:%M:%SZ"):
    return datetime.fromtimestamp(time.time() + offset, timezone.utc).strftime(form)


def river_id(host):
    return host.replace(".", "_")[:60] + stamp(form="_%Y_%m_%dT%H_%M_%S_%f")


def free_ports(count):
    sockets = [socket.create_server(("127.0.0.1", 0)) for _ in range(count)]
    ports = [one.getsockname()[1] for one in sockets]
    for one in sockets:
        one.close()
    return ports


def programs():
    if "KUBE_BIN" in os.environ:
        return os.environ["KUBE_BIN"]
    prefix = f"{ROOT}/build/tools/kubernetes"
    subprocess.run([f"{ROOT}/test/tools/install-conda", "--shared", prefix, *PACKAGES], check=True)
    return f"{prefix}/bin"


class Cluster:
    def __init__(self, folder):
        os.makedirs(folder)
        self.folder, self.programs = folder, programs()
        self.token = secrets.token_hex()
        with open(f"{folder}/tokens.csv", "w", encoding="utf-8") as file:
            file.write(f"{self.token},admin,1,system:masters\n")
        self.ca = make_certificate(f"{folder}/tls", "IP:127.0.0.1") + ".pem"
        port, *etcd_ports = free_ports(3)
        client, peer = (f"http://127.0.0.1:{one}" for one in etcd_ports)
        self.url = f"https://127.0.0.1:{port}"
        self.launch("etcd", data_dir="etcd", listen_client_urls=client, advertise_client_urls=client, listen_peer_urls=peer,
                    initial_advertise_peer_urls=peer, initial_cluster=f"default={peer}", unsafe_no_fsync="true")
        server = self.launch(
            "kube-apiserver", etcd_servers=client, bind_address="127.0.0.1", advertise_address="127.0.0.1", secure_port=port,
            endpoint_reconciler_type="none", tls_cert_file="tls.pem", tls_private_key_file="tls.key", cert_dir=".",
            token_auth_file="tokens.csv", authorization_mode="RBAC", service_account_issuer=self.url,
            service_account_key_file="tls.pem", service_account_signing_key_file="tls.key",
            service_cluster_ip_range="198.51.100.0/24", disable_admission_plugins="ServiceAccount")
        context = ssl.create_default_context(cafile=self.ca)
        self.connection = http.client.HTTPSConnection("127.0.0.1", port, context=context, timeout=DEADLINE)
        until(lambda: server.poll() is not None or self.is_ready(), "the API server",
              passing=(OSError, RuntimeError), pause=0.5)
        if server.poll() is not None:
            with open(f"{folder}/kube-apiserver.log", encoding="utf-8") as log:
                raise RuntimeError(log.read()[-2000:])
        self.node("node")

    def launch(self, program, **options):
        arguments = [f"--{name.replace('_', '-')}={value}" for name, value in options.items()]
        with open(f"{self.folder}/{program}.log", "w", encoding="utf-8") as log:
            child = subprocess.Popen([f"{self.programs}/{program}", *arguments], cwd=self.folder, env={}, stdout=log, stderr=log)
        atexit.register(lambda: (child.kill(), child.wait()))
        return child

    def is_ready(self):
        self.connection.close()
        return self.text("GET", "/readyz") and self.text("GET", "/api/v1/namespaces/kube-node-lease")

    def text(self, method, path, body=None):
        content = "application/merge-patch+json" if method == "PATCH" else "application/json"
        self.connection.request(method, path, body and json.dumps(body),
                                {"Authorization": f"Bearer {self.token}", "Content-Type": content})
        response = self.connection.getresponse()
        text = response.read().decode()
        if response.status >= 300:
            raise RuntimeError(f"{method} {path}: {text}")
        return text

    def call(self, method, path, body=None):
        return json.loads(self.text(method, path, body))

    def pod_reads(self):
        """The number of completed requests that read pods, by the server's own count."""
        self.connection.close()  # the server drops idle connections
        return sum(int(float(line.split()[-1])) for line in self.text("GET", "/metrics").splitlines()
                   if line.startswith("apiserver_request_total{") and 'resource="pods"' in line and 'scope="cluster"' not in line
                   and any(f'verb="{verb}"' in line for verb in ("GET", "LIST", "WATCH")))

    def namespace(self, name):
        self.call("POST", "/api/v1/namespaces", {"metadata": {"name": name}})

    def account(self, name, permissions):
        """Creates a service account. Returns the options with which ql3 uses it."""
        accounts = "/api/v1/namespaces/kube-system/serviceaccounts"
        named = {"metadata": {"name": name}}
        rules = [{"apiGroups": ["", "coordination.k8s.io"], "resources": [resource], "verbs": verbs}
                 for resource, verbs in permissions.items()]
        self.call("POST", accounts, named)
        self.call("POST", f"{RBAC}/clusterroles", {**named, "rules": rules})
        self.call("POST", f"{RBAC}/clusterrolebindings", {
            **named, "roleRef": {"kind": "ClusterRole", "name": name},
            "subjects": [{"kind": "ServiceAccount", "name": name, "namespace": "kube-system"}]})
        path = f"{self.folder}/{name}.token"
        with open(path, "w", encoding="utf-8") as file:
            file.write(self.call("POST", f"{accounts}/{name}/token", {"spec": {}})["status"]["token"])
        return ["--kubernetes-server", self.url, "--kubernetes-token", path, "--probe-ca", self.ca]

    def node(self, name, lease=False):
        self.call("POST", "/api/v1/nodes", {"metadata": {"name": name}})
        self.set_ready(name, "True")
        if lease:
            self.call("POST", LEASES, {"metadata": {"name": name}})
            self.heartbeat(name)
        return name

    def set_ready(self, node, status):
        self.call("PATCH", f"/api/v1/nodes/{node}/status",
                  {"status": {"conditions": [{"type": "Ready", "status": status, "lastTransitionTime": stamp()}]}})

    def heartbeat(self, node):
        self.call("PATCH", f"{LEASES}/{node}", {"spec": {"renewTime": stamp(form="%Y-%m-%dT%H:%M:%S.%fZ")}})


class Pod:
    """A running pod. A name that ends in a hyphen gets a generated suffix. `clock` is the offset of its node's clock."""

    def __init__(self, cluster, namespace, name, *, ip=None, clock=0, metadata=None, **spec):
        self.cluster, self.clock = cluster, clock
        spec = {"nodeName": "node", "terminationGracePeriodSeconds": 1, "containers": [{"name": "worker", "image": "app"}], **spec}
        metadata = {"generateName" if name.endswith("-") else "name": name, **(metadata or {})}
        pods = f"/api/v1/namespaces/{namespace}/pods"
        created = cluster.call("POST", pods, {"metadata": metadata, "spec": spec})["metadata"]
        self.name, self.uid, self.path = created["name"], created["uid"], f"{pods}/{created['name']}"
        self.statuses = {"containerStatuses": [self.first_status(one) for one in spec["containers"]],
                         "initContainerStatuses": [self.first_status(one) for one in spec.get("initContainers", [])]}
        self.containers = {one["name"]: one for group in self.statuses.values() for one in group}
        self.report(phase="Running", startTime=stamp(clock), podIP=ip, conditions=[{"type": "Ready", "status": "True"}])

    def first_status(self, container):
        return {"name": container["name"], "image": container["image"], "imageID": f"sha256:{secrets.token_hex()}", "ready": True,
                "containerID": f"containerd://{secrets.token_hex()}", "restartCount": 0,
                "state": {"running": {"startedAt": stamp(self.clock)}}}

    def report(self, **status):
        self.cluster.call("PATCH", f"{self.path}/status", {"status": {**self.statuses, **status}})

    def crash(self, container="worker", then="running", report=True):
        """The container exits now, and is then running, waiting or terminated."""
        status = self.containers[container]
        ended = {"terminated": {"exitCode": 137, "reason": "OOMKilled", "finishedAt": stamp(self.clock), **status["state"]["running"]}}
        if then == "running":
            status.update(state={"running": {"startedAt": stamp(self.clock)}}, lastState=ended, restartCount=status["restartCount"] + 1)
        elif then == "waiting":
            status.update(state={"waiting": {"reason": "CrashLoopBackOff"}}, lastState=ended)
        else:
            status.update(state=ended)
        if report:
            self.report()

    def fail(self):
        for container in self.containers:
            self.crash(container, then="terminated", report=False)
        self.report(phase="Failed")

    def delete(self, grace=0):
        self.cluster.call("DELETE", f"{self.path}?gracePeriodSeconds={grace}")

    def shut_down(self):
        """An ordinary deletion: the kubelet stops the containers, reports that, and removes the pod."""
        self.delete(grace=30)
        self.fail()
        self.delete()
