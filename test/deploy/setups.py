"""What the tests of docs/2-deploy/platforms.md share: the page's text, a real queue, and the files that a machine or container needs.

Nothing has a network. The database is reached by its socket, and programs find this machine's libraries in a mount.
"""

import contextlib
import itertools
import json
import os
import re
import shutil
import signal
import subprocess
import sys
import threading
from pathlib import Path

HERE = Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parent / "lib"))
import tap
from containers import runtimes
from wrapped import ENVIRONMENT, PROGRAM, SCRATCH, Session, dsn_of

ROOT = Path(tap.ROOT)
QUEUE = (ROOT / "build/queues/graphile_worker").resolve()
NODE = Path(subprocess.check_output(["node", "--print", "process.execPath"], text=True).strip())
# The slowest documented recovery takes a little over a minute.
RECOVERY_LIMIT = 300
# Debian's sh, unlike BusyBox's, does not replace itself with the last command of a line.
LAUNCHERS = {"sh -c 'migrate && worker'": ["/srv/app/sh", "-c", "true && node /srv/app/worker.js"],
             "npm start": ["node", "/srv/app/npm/bin/npm-cli.js", "start", "--prefix=/srv/app", "--script-shell=/srv/app/sh", "--cache=/tmp/npm",
                           "--no-update-notifier"]}
SETUP = ["setup", "--yes", "--wait"]

# Containers are removed at the exit, which a signal would skip.
signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))


def section(heading):
    return (ROOT / "docs/2-deploy/platforms.md").read_text().split(f"\n## {heading}\n")[1].split("\n## ")[0]


def documented(heading, language):
    """The first block in that language under that heading."""
    return re.search(rf"^```{language}\n(.*?)^```", section(heading), re.M | re.S)[1]


def documented_commands(heading):
    return re.findall(r"^    (docker .*)", section(heading), re.M)


def write(path, text, mode=0o644):
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(text)
    path.chmod(mode)
    return path


def output(*command, **options):
    result = subprocess.run(command, capture_output=True, text=True, timeout=600, check=False, **{"env": ENVIRONMENT, **options})
    if result.returncode:
        raise RuntimeError(f"{command} exited with {result.returncode}:\n{result.stdout}{result.stderr}")
    return result.stdout.strip()


def until(condition, what, **options):
    return tap.until(condition, what, **{"limit": RECOVERY_LIMIT, "pause": 0.5, **options})


class Job:
    numbers = itertools.count()

    def __init__(self, site, attempts=25):
        self.file = write(site.jobs / f"job-{next(Job.numbers)}", "", 0o666)
        self.id = site.db.value("SELECT (graphile_worker.add_job('job', json_build_object('job', %s), max_attempts => %s)).id",
                                self.file.name, attempts)
        until(self.runs, "the job's start")

    def runs(self):
        """The host name, PID and identity of each run's process. If two runs overlapped, there are more than two entries."""
        return [line.split() for line, _ in itertools.groupby(self.file.read_text().split("\n")[:-1])]

    def check_recovered(self, event, runs=2):
        until(lambda: len(self.runs()) >= runs, f"the job's next run after {event}")
        size = self.file.stat().st_size
        until(lambda: self.file.stat().st_size > size + 500, "that run's progress")
        tap.same(len(self.runs()), runs, f"after {event}, the job runs again without overlap")

    def finish(self):
        Path(f"{self.file}.finish").touch()


class Site:
    """A database without the extension, with graphile-worker's tables."""

    def __init__(self, name):
        runtimes()
        if not (QUEUE / "worker").exists():
            print('1..0 # SKIP graphile-worker is not installed: run "make tools"')
            sys.exit(0)
        self.server = tap.Throwaway(name, "fsync=off")
        os.chmod(self.server.host, 0o755)
        Session(dsn_of(self.server)).rows("CREATE ROLE app LOGIN")
        Session(dsn_of(self.server)).rows("CREATE DATABASE app OWNER app")
        self.dsn = dsn_of(self.server, "app", "app")
        self.db = Session(self.dsn)
        self.url = f"postgres://app@/app?host=/srv/db&port={self.server.port}"
        output(QUEUE / "worker", "add", "first",
               env=ENVIRONMENT | {"PGHOST": self.server.host, "PGPORT": self.server.port, "PGUSER": "app", "PGDATABASE": "app"})
        self.db.rows("DELETE FROM graphile_worker._private_jobs")

        self.jobs, self.application, self.prefix = (SCRATCH / folder for folder in ("jobs", "app", "prefix"))
        self.jobs.mkdir()
        self.events = write(self.jobs / "events", "", 0o666)
        write(self.application / "worker.js", (HERE / "worker.mjs").read_text())
        write(self.application / "package.json", '{"type": "module", "scripts": {"start": "node worker.js"}}')
        shutil.copytree(NODE.parents[1] / "lib/node_modules/npm", self.application / "npm", symlinks=True)
        shutil.copy("/usr/bin/dash", self.application / "sh")
        shutil.copytree(QUEUE / "node_modules", self.application / "node_modules", symlinks=True)
        shutil.copy(self.server.programs / "psql", self.application)
        (self.prefix / "bin").mkdir(parents=True)
        shutil.copy(PROGRAM, self.prefix / "bin/ql3")
        shutil.copytree(ROOT / "queues", self.prefix / "share/ql3/queues")
        shutil.copytree(os.environ.get("QL3_PGROOT", ROOT / "build/pgroot"), self.prefix / "pgroot", symlinks=True)

    def mounts(self):
        """For each path inside, the path here and whether it is writable."""
        return {"/srv/app": (self.application, False), "/srv/db": (Path(self.server.host), False), "/srv/jobs": (self.jobs, True)}

    def container_mounts(self):
        """Also what a real image would contain, so that the images stay small."""
        libraries = {path: (Path(path), False) for path in ("/usr/lib", "/usr/lib64", "/usr/share/zoneinfo") if os.path.exists(path)}
        return self.mounts() | libraries | {"/usr/bin/node": (NODE, False), "/opt/ql3": (self.prefix, False)}

    def base_image(self):
        """A directory with busybox and the users of the node image and of ql3-watch."""
        root = SCRATCH / "base"
        write(root / "etc/passwd", "root:x:0:0::/:/bin/sh\nnode:x:1000:1000::/:/bin/sh\nql3:x:10001:10001::/var/lib/ql3:/bin/sh\n")
        write(root / "etc/group", "root:x:0:\nnode:x:1000:\nql3:x:10001:\n")
        for folder in ("usr/bin", "usr/local/bin", "tmp", "var/lib/ql3"):
            (root / folder).mkdir(parents=True)
        (root / "tmp").chmod(0o1777)
        os.chown(root / "var/lib/ql3", 10001, 10001)
        for link in ("bin", "lib", "lib64"):
            (root / link).symlink_to(f"usr/{link}")
        shutil.copy(runtimes() / "busybox", root / "usr/bin")
        for program in ("sh", "sleep", "mkdir", "chown", "install"):
            (root / "usr/bin" / program).symlink_to("busybox")
        return root

    def ql3(self, *words):
        return output(self.prefix / "bin/ql3", *words, env=ENVIRONMENT | {"QL3_DSN": self.dsn, "QL3_STATE_DIR": str(SCRATCH / "state")})

    def await_registered(self, job):
        """Until the job's wrapper has renewed its registration, as it has long before a real failure."""
        table = self.db.value("SELECT oid::regclass::text FROM pg_class WHERE relname ~ '^ql3.*_incarnations$'")

        def renewed_at():
            return self.db.value(f"SELECT max(renewed_at) FROM {table} WHERE host = %s", job.runs()[0][0])

        for _ in range(2):
            before = until(renewed_at, "a registration")
            until(lambda before=before: renewed_at() > before, "a renewal")
        return job

    @contextlib.contextmanager
    def workers_exit_at_once(self):
        marker = write(self.jobs / "exit-at-once", "")
        try:
            yield
        finally:
            marker.unlink()

    def deaths_and_shutdowns(self, job):
        return self.db.rows("""SELECT deaths, shutdowns FROM ql3_queue_graphile_worker.ql3_graphile_worker_deaths
                                WHERE split_part(job_id, '/', 1) = %s::text""", job.id)

    def end_wait(self, job, runs):
        """Returns whether the job had to wait for that run."""
        def waits():
            return self.db.value("SELECT locked_at IS NULL AND run_at > now() + interval '1 min' FROM graphile_worker.jobs WHERE id = %s", job.id)

        until(lambda: waits() or len(job.runs()) >= runs, "the job's wait or its next run")
        if not waits():
            return False
        self.ql3("requeue", "graphile_worker", "--postponed", "--reason", "the deploy was healthy", "--yes")
        return True

    def check_pipeline_of_a_job(self, deploy):
        """`deploy()` replaces the worker, which abandons a job in the middle of "psql | psql"."""
        self.db.rows("CREATE TABLE archive (n integer); SELECT pg_advisory_lock(1)")
        rows = "SELECT n FROM generate_series(1, 100000) AS n WHERE n <> 50000 OR pg_advisory_lock_shared(1) IS NOT NULL"
        psql = '/srv/app/psql -Xq "$DATABASE_URL" -c'
        job = self.db.value("SELECT (graphile_worker.add_job('shell', json_build_object('command', %s))).id",
                            f"{psql} 'COPY ({rows}) TO STDOUT' | {psql} 'COPY archive FROM STDIN'")
        until(lambda: self.db.value("SELECT pg_relation_size('archive')"), "the first rows")
        first_import = self.db.value("SELECT pid FROM pg_stat_activity WHERE query = 'COPY archive FROM STDIN'")
        with self.workers_exit_at_once():
            deploy()
        until(lambda: not self.db.rows("SELECT pid FROM pg_stat_activity WHERE pid = %s", first_import), "the end of the first import")
        tap.same(self.db.value("SELECT count(*) FROM archive"), 0, "a deploy commits no part of a job's pipeline")
        self.db.rows("SELECT pg_advisory_unlock(1)")
        until(lambda: not self.db.rows("SELECT id FROM graphile_worker.jobs WHERE id = %s", job), "the job's success")
        tap.same(self.db.value("SELECT count(*) FROM archive"), 100000, "the job's next run copies each row once")

    def check_drain(self, name, start, stop):
        """`start()` starts a worker below a launcher that passes no signal on, and `stop()` stops it."""
        start()
        job = Job(self, attempts=1)
        self.events.write_text("")
        stopping = threading.Thread(target=stop)
        stopping.start()
        until(lambda: "SIGTERM" in self.events.read_text() or not stopping.is_alive(), "the worker's signal")
        job.finish()
        stopping.join()
        tap.same(self.events.read_text(), f"SIGTERM\nfinished {job.file.name}\n", f"{name} gets the signal, and finishes its job")
        # graphile-worker kills itself without waiting for its record of that success.
        self.db.rows("DELETE FROM graphile_worker._private_jobs WHERE id = %s", job.id)

    def check_ten_deploys(self, deploy):
        """`deploy(number)` replaces the worker. Half of the workers exit, and half are killed with their containers."""
        job, crash_loops, waited = Job(self, attempts=2), [], []
        for number in range(1, 11):
            with self.workers_exit_at_once() if number % 2 else contextlib.nullcontext():
                deploy(number)
                waited.append(self.end_wait(job, runs=number + 1))
                job.check_recovered(f"deploy {number}", runs=number + 1)
            crash_loops += json.loads(self.ql3("status", "--json"))["crash_loops"]
        tap.same(self.deaths_and_shutdowns(job), [(0, 10)], "ten deploys are ten shutdowns and no death")
        tap.same((waited[0], waited[-1]), (False, True), "the job waits after the last deploy, but not after the first")
        tap.same(crash_loops, [], "ql3 status never shows a crash loop")
        self.ql3("status", "--check")
        job.finish()
        until(lambda: not self.db.rows("SELECT id FROM graphile_worker.jobs WHERE id = %s", job.id), "the job's success")


def watch_image_settings():
    """The instructions of the watcher's image that need no network."""
    lines = (ROOT / "packaging/Containerfile.watch").read_text().splitlines()
    return [line for line in lines if line.startswith(("ENV", "USER", "ENTRYPOINT", "CMD"))]
