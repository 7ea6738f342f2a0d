"""Real runc containers. They have no network: their root shows the host's programs, and they reach PostgreSQL by its socket."""

import atexit
import contextlib
import functools
import json
import os
import select
import socket
import subprocess
import sys
import tempfile
import threading
from pathlib import Path

from tap import ROOT
from wrapped import PROGRAM, SCRATCH, Logged, until

# Every container of this test is below this cgroup, in each hierarchy.
CGROUP = f"ql3-test-{os.getpid()}"
CAPABILITIES = ("CHOWN", "DAC_OVERRIDE", "FOWNER", "KILL", "SETGID", "SETUID")
USR_LINKS = ("bin", "sbin", "lib", "lib64")


def cgroup_hierarchies():
    mounts = [line.split() for line in Path("/proc/mounts").read_text(encoding="utf-8").splitlines()]
    return [Path(mount[1]) for mount in mounts if mount[2] in ("cgroup", "cgroup2")]


def remove_cgroups():
    for hierarchy in cgroup_hierarchies():
        for folder, _, _ in os.walk(hierarchy / CGROUP, topdown=False):
            with contextlib.suppress(OSError):
                os.rmdir(folder)


@functools.cache
def runtimes():
    """The directory with runc, containerd, ctr and busybox. Call this before the first TAP line: it may skip the test."""
    if os.geteuid() != 0:
        print("1..0 # SKIP containers need root")
        sys.exit()
    folder = Path(ROOT, "build/tools/runtimes")
    subprocess.run([f"{ROOT}/test/tools/install-runtimes", folder], check=True)
    atexit.register(remove_cgroups)
    return folder / "bin"


def shared_paths(env):
    """The host's paths that a worker needs, each with whether it may write there."""
    paths = {"/usr": False, ROOT: False, os.path.dirname(PROGRAM): False, os.path.realpath(f"{ROOT}/build/queues"): False}
    if env.get("PGHOST", "").startswith("/"):
        paths[env["PGHOST"]] = False
    return dict(sorted(paths.items())) | {str(SCRATCH): True}


class Container(Logged):
    """Runs `command` as PID 1, and returns once it has started. The exit status and the output are the container's.

    The container can write to SCRATCH only. `env` is its whole environment, and a socket directory in PGHOST is mounted.
    `init` is the PID of its first process on the host. `resources` is linux.resources of the OCI specification.
    With `host_pids`, it shares the host's PID namespace, as with `docker run --pid=host`.
    """

    def __init__(self, command, env=None, *, hostname="container", cwd=SCRATCH, uid=0, capabilities=CAPABILITIES, resources=None,
                 host_pids=False):
        self.runc_command = [runtimes() / "runc", "--root", SCRATCH / "runc"]
        bundle = Path(tempfile.mkdtemp(dir=SCRATCH, prefix="container"))
        self.id = bundle.name
        (bundle / "root").mkdir()
        for link in USR_LINKS:
            (bundle / "root" / link).symlink_to(f"usr/{link}")
        env = {"PATH": f"{os.path.dirname(PROGRAM)}:/usr/bin:/usr/sbin", **(env or {})}
        granted = [f"CAP_{name}" for name in capabilities]
        mounts = [{"destination": "/proc", "type": "proc", "source": "proc"},
                  {"destination": "/dev", "type": "tmpfs", "source": "tmpfs", "options": ["mode=755"]},
                  {"destination": "/dev/shm", "type": "tmpfs", "source": "shm"}]
        mounts += [{"destination": path, "type": "bind", "source": path, "options": ["bind", "rw" if writable else "ro"]}
                   for path, writable in ({"/etc": False} | shared_paths(env)).items()]
        (bundle / "config.json").write_text(json.dumps({
            "ociVersion": "1.0.2", "hostname": hostname, "root": {"path": "root", "readonly": True}, "mounts": mounts,
            "process": {"args": [str(word) for word in command], "cwd": str(cwd), "user": {"uid": uid, "gid": uid},
                        "env": [f"{name}={value}" for name, value in env.items()], "noNewPrivileges": True,
                        "capabilities": dict.fromkeys(("bounding", "effective", "permitted"), granted)},
            "linux": {"cgroupsPath": f"/{CGROUP}/{self.id}", "resources": resources or {},
                      "namespaces": [{"type": kind} for kind in ["mount", "uts", "ipc", "network"] + ["pid"] * (not host_pids)]}}))
        super().__init__([*self.runc_command, "run", "--bundle", bundle, "--pid-file", bundle / "pid", self.id])
        until(lambda: (bundle / "pid").exists() or self.poll() is not None, "runc", pause=0.02)
        if not (bundle / "pid").exists():
            raise RuntimeError(self.output())
        self.init = int((bundle / "pid").read_text())

    def runc(self, *words):
        """For example runc("pause", container.id). Returns whether it succeeded."""
        return subprocess.run([*self.runc_command, *words], capture_output=True, check=False).returncode == 0

    def signal(self, name, *, every_process=False):
        """KILL ends the container as a whole. Heroku and systemd's default KillMode signal every process."""
        self.runc("kill", *["--all"] * every_process, self.id, name)

    def stop(self, grace=10):
        """As `docker stop` does. Returns the exit status."""
        self.signal("TERM")
        with contextlib.suppress(subprocess.TimeoutExpired):
            return self.wait(grace)
        self.signal("KILL")
        return self.wait()

    def end(self):
        if self.poll() is None:
            self.runc("delete", "--force", self.id)
        super().end()


class Relay:
    """Another socket directory, `host`, for a server. While `is_cut` is set, connections through it end and new ones fail."""

    def __init__(self, server):
        self.host, self.is_cut = tempfile.mkdtemp(dir=SCRATCH), False
        self.target = f"{server.host}/.s.PGSQL.{server.port}"
        path = f"{self.host}/.s.PGSQL.{server.port}"
        self.listener = socket.create_server(path, family=socket.AF_UNIX)
        os.chmod(self.host, 0o755)
        os.chmod(path, 0o777)
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self):
        while True:
            threading.Thread(target=self.serve, args=[self.listener.accept()[0]], daemon=True).start()

    def serve(self, client):
        with client, socket.socket(socket.AF_UNIX) as server, contextlib.suppress(OSError):
            server.connect(self.target)
            while not self.is_cut:
                for ready in select.select([client, server], [], [], 0.1)[0]:
                    data = ready.recv(65536)
                    if not data:
                        return
                    (server if ready is client else client).sendall(data)
