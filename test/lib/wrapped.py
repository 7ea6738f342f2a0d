"""Processes under `ql3 run`, and databases for them."""

import atexit
import contextlib
import functools
import os
import re
import shutil
import signal
import subprocess
import sys
import tempfile
from pathlib import Path

import psycopg2

import tap
from pooler import Pooler

PROGRAM = os.environ.get("QL3_BIN", f"{tap.ROOT}/build/bin/ql3")
PRESETS = os.environ.get("QL3_TEST_PRESETS", f"{tap.ROOT}/queues")
ENVIRONMENT = {name: value for name, value in os.environ.items()
               if not name.startswith("PG") and name not in ("QL3_DSN", "DATABASE_URL")}
# The private servers of ql3 watch are in memory if the runner has put the test's other servers there.
SCRATCH = Path(tempfile.mkdtemp(prefix="ql3.", dir="/dev/shm" if os.environ.get("QL3_TMP", "").startswith("/dev/shm/") else None))
SCRATCH.chmod(0o755)
atexit.register(shutil.rmtree, SCRATCH, ignore_errors=True)

until = functools.partial(tap.until, pause=0.1)


def run_cases(*cases):
    """Runs the cases named on the command line, or all."""
    tap.main(*(case for case in cases if case.__name__ in sys.argv[1:] or not sys.argv[1:]))


def stat(pid):
    """State and parent; ("Z", 0) for a process that is gone."""
    try:
        fields = Path(f"/proc/{pid}/stat").read_bytes().rpartition(b")")[2].split()
        return fields[0].decode(), int(fields[1])
    except (OSError, IndexError):
        return "Z", 0


def is_sentinel(pid):
    try:
        return Path(f"/proc/{pid}/comm").read_bytes() == b"sentinel\n"
    except OSError:
        return False


def dead(pids):
    return all(stat(pid)[0] == "Z" for pid in pids)


def stopped(pids):
    return all(stat(pid)[0] == "T" for pid in pids)


def send(pids, number):
    for pid in pids:
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, number)


def vanish(pids):
    """Kills the processes so that none can react to the death of another."""
    send(pids, signal.SIGSTOP)
    send(reversed(pids), signal.SIGKILL)


class Logged(subprocess.Popen):
    """A process whose output goes to a file. Its tree ends with the test at the latest."""

    def __init__(self, command, env=None, **options):
        descriptor, self.log = tempfile.mkstemp(dir=SCRATCH)
        os.close(descriptor)
        with open(self.log, "ab") as log:
            super().__init__(command, stdin=subprocess.PIPE, stdout=log, stderr=log, bufsize=0,
                             env=ENVIRONMENT | (env or {}), start_new_session=True, **options)
        atexit.register(self.end)

    def output(self):
        return Path(self.log).read_text(encoding="utf-8", errors="replace")

    def expect(self, text):
        try:
            return until(lambda: text in self.output(), repr(text))
        except TimeoutError as error:
            raise TimeoutError(f"{error} in:\n{self.output()}") from None

    def tree(self):
        """This process and its descendants, parents first: outer process, keeper, worker.

        The wrapper's sentinel for group signals is left out. It has no children, and ends with the outer process.
        """
        parents = {int(name): stat(name)[1] for name in os.listdir("/proc") if name.isdigit()}
        found, generation = [], [self.pid]
        while generation:
            found += generation
            generation = [pid for pid, parent in parents.items() if parent in generation and not is_sentinel(pid)]
        return found

    def end(self):
        if self.poll() is None:
            vanish(self.tree())
        self.wait()
        self.stdin.close()


class Wrapped(Logged):
    """A shell script under `ql3 run`. Returns once the script has started."""

    def __init__(self, dsn, script="exec sleep 600", *options, lease="3s", prefix=()):
        super().__init__([*prefix, PROGRAM, "run", "--dsn", dsn, "--lease", lease, *options,
                          "--", "sh", "-c", f'echo "tag=$PGAPPNAME"; {script}'])
        self.expect("tag=ql3:")
        self.tag = self.output().partition("tag=")[2][:20]

    def freeze_has_ended(self):
        return self.poll() is not None or "resuming" in self.output().rpartition("freezing the worker")[2]


def dsn_of(server, user="postgres", database="postgres"):
    return f"host={getattr(server, 'host', '127.0.0.1')} port={server.port} user={user} dbname={database}"


class Session:
    def __init__(self, dsn, **options):
        self.connection = psycopg2.connect(dsn, **options)
        self.connection.autocommit = True

    def rows(self, statement, *values):
        with self.connection.cursor() as cursor:
            cursor.execute(statement, values or None)
            return cursor.fetchall() if cursor.description is not None else []

    def value(self, statement, *values):
        rows = self.rows(statement, *values)
        return rows[0][0] if rows else None

    def state(self, tag):
        return self.value("SELECT incarnation_state FROM ql3_incarnation_states"
                          " WHERE starts_with(incarnation, %s)", tag)


def incarnation_sql(name="leases", schema="public"):
    """As tools/lease-scripts joins it."""
    parts = ["common/incarnations", "upgrades/leases"] * (name == "leases") + [f"common/{name}"]
    text = "".join(Path(f"{PRESETS}/{part}.sql").read_text(encoding="ascii") for part in parts)
    text = re.sub(r"-- Only a preset has the other columns.*?(?=PRIMARY KEY)", "", text, flags=re.S)
    return text.replace("ql3_home.source", f"{schema}.jobs").replace("ql3_home.", f"{schema}.ql3_").replace("ql3_home_", "ql3_")


def install(session, schema="public"):
    """The table of incarnations, and a source in which an inserted row is a claimed job."""
    session.rows(f"CREATE TABLE IF NOT EXISTS {schema}.jobs (incarnation text);"
                 f"GRANT ALL ON {schema}.jobs TO PUBLIC;" + incarnation_sql(schema=schema))


def require_password(server, role):
    """From now on, this role must log in with its password."""
    rules = Path(server.data, "pg_hba.conf")
    rules.write_text(f"local all {role} md5\n" + rules.read_text(encoding="utf-8"), encoding="utf-8")
    Session(dsn_of(server)).rows("SELECT pg_reload_conf()")

    def is_required():
        try:
            Session(dsn_of(server, role))
        except psycopg2.OperationalError:
            return True
        return False

    until(is_required, "the new pg_hba.conf")


def start_pooler(server, add_host, **options):
    place = tempfile.mkdtemp(dir=SCRATCH)
    pooler = Pooler(server.host, server.port, place, os.stat(server.data).st_uid, **options)
    atexit.register(pooler.end)
    console = until(lambda: Session(dsn_of(pooler, database="pgbouncer")), "the pooler", passing=psycopg2.OperationalError)
    console.rows(f"SET application_name_add_host = {int(add_host)}")
    return pooler
