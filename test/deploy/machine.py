"""A machine whose PID 1 is the real systemd. It is a runc container with private namespaces, and its disk outlives it."""

import atexit
import json
import shutil
import subprocess
import uuid
from pathlib import Path

from setups import NODE, output, until, write

from containers import CAPABILITIES, CGROUP, USR_LINKS, runtimes
from wrapped import SCRATCH, Logged

DISTRIBUTION = Path("/usr/lib/systemd/system")
# The other units of the distribution would manage this computer's devices and settings.
TARGETS = ("basic", "local-fs", "multi-user", "network", "network-online", "paths", "shutdown", "slices", "sockets", "swap", "sysinit",
           "timers")
JOURNAL = ("systemd-journald.service", "systemd-journald.socket", "systemd-journald-dev-log.socket")
PATH = "/usr/local/bin:/usr/bin:/usr/sbin"
# Evidence depends on the boot ID, which a container would share with this computer.
BOOT = "mount --bind /etc/boot-id /proc/sys/kernel/random/boot_id && mount --make-rshared / && exec /usr/lib/systemd/systemd"


class Machine:
    def __init__(self, site, name):
        self.name, self.bundle, self.process = name, SCRATCH / name, None
        self.disk = self.bundle / "disk"
        self.runc = [runtimes() / "runc", "--root", self.bundle / "runc"]
        units, nothing = self.bundle / "units", self.bundle / "nothing"
        for folder in (units, nothing, self.disk / "var/lib", self.disk / "var/tmp", self.disk / "var/log"):
            folder.mkdir(parents=True)
        for link in USR_LINKS:
            (self.disk / link).symlink_to(f"usr/{link}")
        for unit in (*(f"{target}.target" for target in TARGETS), *JOURNAL):
            shutil.copy(DISTRIBUTION / unit, units)
        (units / "default.target").symlink_to("multi-user.target")
        self.write("/etc/systemd/system/sysinit.target.d/journal.conf", f"[Unit]\nWants={JOURNAL[0]}\n")
        self.write("/etc/passwd", "root:x:0:0::/:/bin/sh\napp:x:1000:1000::/:/bin/sh\n")
        self.write("/etc/group", "root:x:0:\napp:x:1000:\n")
        self.write("/etc/nsswitch.conf", "passwd: files systemd\ngroup: files systemd\n")
        self.write("/etc/machine-id", f"{uuid.uuid4().hex}\n")
        self.write("/etc/os-release", Path("/etc/os-release").read_text())
        (site.prefix / "bin/node").touch()
        self.mounts = {"/usr": (Path("/usr"), False), str(DISTRIBUTION): (units, False), f"{DISTRIBUTION}-generators": (nothing, False),
                       "/usr/local": (site.prefix, False), "/usr/local/bin/node": (NODE, False), **site.mounts()}
        atexit.register(self.lose_power)

    def write(self, path, text, mode=0o644):
        write(self.disk / path.lstrip("/"), text, mode)

    def specification(self):
        virtual = [("/proc", "proc", []), ("/sys", "sysfs", ["ro"]), ("/sys/fs/cgroup", "cgroup", ["rw"]), ("/dev", "tmpfs", ["mode=755"]),
                   ("/dev/pts", "devpts", ["newinstance"]), ("/dev/shm", "tmpfs", []), ("/run", "tmpfs", ["mode=755"]), ("/tmp", "tmpfs", [])]
        mounts = [{"destination": path, "type": kind, "source": kind, "options": options} for path, kind, options in virtual]
        mounts += [{"destination": path, "type": "bind", "source": str(source), "options": ["bind", "rw" if writable else "ro"]}
                   for path, (source, writable) in self.mounts.items()]
        granted = [f"CAP_{name}" for name in (*CAPABILITIES, "SETPCAP", "SYS_ADMIN", "SYS_CHROOT", "SYS_PTRACE")]
        return {"ociVersion": "1.0.2", "hostname": self.name, "root": {"path": str(self.disk)}, "mounts": mounts,
                "process": {"args": ["/bin/sh", "-c", BOOT], "cwd": "/", "user": {"uid": 0, "gid": 0}, "env": ["container=other", f"PATH={PATH}"],
                            "capabilities": dict.fromkeys(("bounding", "effective", "permitted"), granted)},
                "linux": {"cgroupsPath": f"/{CGROUP}/{uuid.uuid4().hex}", "readonlyPaths": ["/proc/sys", "/proc/sysrq-trigger"],
                          "namespaces": [{"type": kind} for kind in ("pid", "mount", "uts", "ipc", "network", "cgroup")]}}

    def boot(self):
        self.write("/etc/boot-id", f"{uuid.uuid4()}\n")
        write(self.bundle / "config.json", json.dumps(self.specification()))
        (self.bundle / "pid").unlink(missing_ok=True)
        self.process = Logged([*self.runc, "run", "--bundle", self.bundle, "--pid-file", self.bundle / "pid", self.name])
        until(lambda: self.process.poll() is not None or self.run("systemctl", "is-active", "basic.target"), "the boot",
              passing=(RuntimeError, FileNotFoundError))
        assert self.process.poll() is None, self.process.output()

    def lose_power(self):
        """Ends every process at once. Unlike a real power failure, it loses no written data, and the server sees the sessions end."""
        if self.process is not None and self.process.poll() is None:
            subprocess.run([*self.runc, "kill", self.name, "KILL"], check=False)
            self.process.wait(120)

    def run(self, *command):
        return output("nsenter", "--all", "--target", (self.bundle / "pid").read_text(), *command, env={"PATH": PATH})

    def install(self, units):
        for name, text in units.items():
            self.write(f"/etc/systemd/system/{name}", text)
        self.run("systemctl", "daemon-reload")

    def start_dbus(self):
        """Only through it can a user other than root ask systemd."""
        self.write("/etc/passwd", (self.disk / "etc/passwd").read_text() + "messagebus:x:100:100::/:/bin/false\n")
        self.install({name: (DISTRIBUTION / name).read_text().replace("OOMScoreAdjust", "#") for name in ("dbus.socket", "dbus.service")})
        self.run("systemctl", "start", "dbus.service")
        until(lambda: self.run("setpriv", "--reuid=app", "systemctl", "is-active", "basic.target"), "systemd on the bus", passing=(RuntimeError,))

    def show(self, unit, *names):
        return dict(line.split("=", 1) for line in self.run("systemctl", "show", f"--property={','.join(names)}", unit).splitlines())

    def journal(self, unit="*"):
        return self.run("journalctl", "--output=cat", "--unit", unit)
