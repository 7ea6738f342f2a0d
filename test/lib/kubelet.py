"""A node with a real kubelet and containerd, for the API server of kube_cluster. It changes no setting of the machine."""

import atexit
import ctypes
import fcntl
import hashlib
import io
import json
import os
import signal
import socket
import struct
import subprocess
import tarfile
import time
from pathlib import Path

import kube_cluster
from containers import CGROUP, USR_LINKS, cgroup_hierarchies, runtimes, shared_paths
from tap import ROOT
from wrapped import SCRATCH, Logged, until

NODE, IMAGE, PODS = "real", "local.test/empty:1", "/api/v1/namespaces/default/pods"
PREFIX = Path(ROOT, "build/tools/kubelet")
# The kubelet insists on these values, and would set them for the whole machine. It is shown plain files instead.
SYSCTLS = {"vm/overcommit_memory": 1, "vm/panic_on_oom": 0, "kernel/panic": 10, "kernel/panic_on_oops": 1,
           "kernel/keys/root_maxkeys": 1000000, "kernel/keys/root_maxbytes": 25000000}
# A CNI plugin that reports an address and connects nothing. With it, a pod has its own network namespace and host name.
CNI_PLUGIN = """#!/bin/sh
cat >/dev/null
case $CNI_COMMAND in
VERSION) echo '{"cniVersion": "0.3.1", "supportedVersions": ["0.3.1"]}' ;;
ADD) echo '{"cniVersion": "0.3.1", "interfaces": [{"name": "'$CNI_IFNAME'", "sandbox": "'$CNI_NETNS'"}],
            "ips": [{"version": "4", "interface": 0, "address": "192.0.2.'$(($$ % 250 + 1))'/24"}]}' ;;
esac
"""


def mount(*words):
    subprocess.run(["mount", *words], check=True)


def isolate():
    """Installs the programs, then moves this process to private network, mount and UTS namespaces.

    Call this before starting any server or thread. Nothing can be downloaded afterwards.
    """
    runtimes()
    os.environ["KUBE_BIN"] = kube_cluster.programs()
    subprocess.run([f"{ROOT}/test/tools/install-conda", "--shared", PREFIX, f"kubernetes-node={kube_cluster.VERSION}"], check=True)
    clone_newns, clone_newuts, clone_newnet = 0x20000, 0x4000000, 0x40000000
    if ctypes.CDLL(None, use_errno=True).unshare(clone_newns | clone_newuts | clone_newnet) != 0:
        raise OSError(ctypes.get_errno(), "unshare failed")
    mount("--make-rprivate", "/")
    siocsifflags, iff_up = 0x8914, 1
    with socket.socket() as any_socket:
        fcntl.ioctl(any_socket, siocsifflags, struct.pack("16sH22x", b"lo", iff_up))
    # Both daemons write here, whatever their options say.
    for path in ("/run", "/var/lib", "/var/log"):
        mount("-t", "tmpfs", "tmpfs", path)
    for name, value in SYSCTLS.items():
        substitute = Path("/run", name.replace("/", "."))
        substitute.write_text(f"{value}\n", encoding="ascii")
        mount("--bind", substitute, f"/proc/sys/{name}")


def tar_archive(files, links=()):
    buffer = io.BytesIO()
    with tarfile.open(fileobj=buffer, mode="w") as archive:
        for name, data in files.items():
            entry = tarfile.TarInfo(name)
            entry.size, entry.mode = len(data), 0o755
            archive.addfile(entry, io.BytesIO(data))
        for name in links:
            entry = tarfile.TarInfo(name)
            entry.type, entry.linkname = tarfile.SYMTYPE, f"usr/{name}"
            archive.addfile(entry)
    return buffer.getvalue()


def image_archive():
    """Only busybox, which also serves as the pause container. Pods get the host's /usr."""
    layer = tar_archive({"busybox": (runtimes() / "busybox").read_bytes()}, USR_LINKS)
    config = {"architecture": {"x86_64": "amd64", "aarch64": "arm64"}[os.uname().machine], "os": "linux",
              "config": {"Cmd": ["/busybox", "sleep", "86400"]},
              "rootfs": {"type": "layers", "diff_ids": [f"sha256:{hashlib.sha256(layer).hexdigest()}"]}}
    manifest = [{"Config": "config.json", "RepoTags": [IMAGE], "Layers": ["layer.tar"]}]
    return tar_archive({"layer.tar": layer, "config.json": json.dumps(config).encode(), "manifest.json": json.dumps(manifest).encode()})


def create_cgroup_root():
    for hierarchy in cgroup_hierarchies():
        (hierarchy / CGROUP).mkdir(exist_ok=True)
        for name in ("cpuset.cpus", "cpuset.mems"):
            if (hierarchy / name).exists():
                (hierarchy / CGROUP / name).write_bytes((hierarchy / name).read_bytes())


class Node:
    """Starts the whole cluster; isolate() comes first. Its files are in the private /var/lib, and vanish with the test."""

    def __init__(self):
        self.folder = Path("/var/lib/node")
        self.folder.mkdir()
        self.socket = self.folder / "containerd.sock"
        create_cgroup_root()
        self.start_containerd()
        self.cluster = kube_cluster.Cluster(str(SCRATCH / "cluster"))
        self.start_kubelet()

    def write(self, name, text):
        path = self.folder / name
        path.parent.mkdir(exist_ok=True)
        path.write_text(text, encoding="ascii")
        return path

    def ctr(self, *words, **options):
        return subprocess.run([runtimes() / "ctr", "-a", self.socket, "-n", "k8s.io", *words], stdout=subprocess.PIPE, **options).stdout

    def start_containerd(self):
        self.write("cni/pods.conf", json.dumps({"cniVersion": "0.3.1", "name": "pods", "type": "loopback"}))
        self.write("plugins/loopback", CNI_PLUGIN).chmod(0o755)
        config = self.write("containerd.toml", f"""
            version = 2
            disabled_plugins = ["io.containerd.internal.v1.opt"]
            grpc.address = "{self.socket}"
            [plugins."io.containerd.grpc.v1.cri"]
            sandbox_image = "{IMAGE}"
            restrict_oom_score_adj = true
            disable_apparmor = true
            containerd.snapshotter = "native"
            cni.conf_dir = "{self.folder}/cni"
            cni.bin_dir = "{self.folder}/plugins"
            """)
        containerd = Logged([runtimes() / "containerd", "--config", config], env={"PATH": f"{runtimes()}:{os.environ['PATH']}"})
        atexit.register(self.remove_containers)
        containerd.expect("successfully booted")
        self.ctr("images", "import", "--snapshotter", "native", "-", input=image_archive(), check=True)

    def remove_containers(self):
        """Containers and their shims would outlive containerd."""
        if tasks := self.ctr("tasks", "list", "--quiet", text=True).split():
            self.ctr("tasks", "delete", "--force", *tasks, stderr=subprocess.DEVNULL)

    def start_kubelet(self):
        cluster = self.cluster
        access = self.write("kubeconfig", json.dumps({
            "apiVersion": "v1", "kind": "Config", "current-context": "test", "users": [{"name": "test", "user": {"token": cluster.token}}],
            "clusters": [{"name": "test", "cluster": {"server": cluster.url, "certificate-authority": cluster.ca}}],
            "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}]}))
        config = self.write("kubelet.json", json.dumps({
            "apiVersion": "kubelet.config.k8s.io/v1beta1", "kind": "KubeletConfiguration", "enableServer": False, "healthzPort": 0,
            "containerRuntimeEndpoint": f"unix://{self.socket}", "cgroupDriver": "cgroupfs", "cgroupRoot": f"/{CGROUP}",
            "protectKernelDefaults": True, "makeIPTablesUtilChains": False, "failSwapOn": False, "failCgroupV1": False, "oomScoreAdj": 0,
            "maxOpenFiles": 10000, "resolvConf": "", "volumePluginDir": f"{self.folder}/volumes",
            "evictionHard": {"memory.available": "1Mi"}, "imageGCHighThresholdPercent": 100}))
        self.kubelet = Logged([PREFIX / "bin/kubelet", f"--kubeconfig={access}", f"--config={config}", f"--hostname-override={NODE}"])
        until(self.is_ready, "the node", passing=(RuntimeError,), pause=0.5)

    def is_ready(self):
        if self.kubelet.poll() is not None:
            raise ChildProcessError(self.kubelet.output()[-2000:])
        conditions = self.call("GET", f"/api/v1/nodes/{NODE}")["status"].get("conditions", [])
        ready = any(one["type"] == "Ready" and one["status"] == "True" for one in conditions)
        return ready and self.call("GET", f"{kube_cluster.LEASES}/{NODE}")

    def call(self, method, path, body=None):
        self.cluster.connection.close()  # the server drops idle connections
        return self.cluster.call(method, path, body)


class Pod:
    """A pod whose only container runs `command` without privileges. It can write to SCRATCH, and its host name is its own name."""

    def __init__(self, node, name, command, env, cwd, **spec):
        self.node, self.name = node, name
        paths = {"/etc/ld.so.cache": False} | shared_paths(env)
        if os.path.isabs(command[0]):
            paths[str(command[0])] = False
        container = {
            "name": "worker", "image": IMAGE, "imagePullPolicy": "Never", "command": [str(word) for word in command], "workingDir": str(cwd),
            "env": [{"name": key, "value": value} for key, value in {"PATH": "/usr/bin", **env}.items()],
            "volumeMounts": [{"name": f"v{at}", "mountPath": path, "readOnly": not paths[path]} for at, path in enumerate(paths)],
            "securityContext": {"readOnlyRootFilesystem": True, "allowPrivilegeEscalation": False, "capabilities": {"drop": ["ALL"]},
                                "seccompProfile": {"type": "RuntimeDefault"}}}
        node.call("POST", PODS, {"metadata": {"name": name}, "spec": {
            "nodeName": NODE, "dnsPolicy": "Default", "enableServiceLinks": False, "containers": [container],
            "volumes": [{"name": f"v{at}", "hostPath": {"path": path}} for at, path in enumerate(paths)], **spec}})

    def container(self):
        """Waits until the kubelet reports that the container runs, and returns its id."""
        def running():
            statuses = self.node.call("GET", f"{PODS}/{self.name}")["status"].get("containerStatuses", [])
            return next((one["containerID"].partition("//")[2] for one in statuses if "running" in one["state"]), None)

        return until(running, f"pod {self.name}", pause=0.3)

    def kill(self):
        """Kills every process of the container, as an OOM kill does with cgroup v2. Returns the time.monotonic() of that."""
        container = self.container()
        tasks = [line.split() for line in self.node.ctr("tasks", "list", text=True, check=True).splitlines()]
        os.kill(next(int(task[1]) for task in tasks if task[0] == container), signal.SIGKILL)
        return time.monotonic()

    def delete(self, grace):
        self.node.call("DELETE", f"{PODS}/{self.name}?gracePeriodSeconds={grace}")
