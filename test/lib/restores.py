"""A shop that charges cards, on a server that is backed up, lost and restored."""
import contextlib
import itertools
import json
import os
import shlex
import subprocess
from pathlib import Path

from tap import DEADLINE, Throwaway, same, vital
from wrapped import PROGRAM, SCRATCH, Session, dsn_of, until

HALTED = 14
numbers = itertools.count(1)


class Shop:
    """Shell commands run as the server's user, beside the directory `data`. The application's role is app."""

    def __init__(self, *settings, version=None):
        self.name = f"shop_{next(numbers)}"
        self.server = Throwaway(self.name, "fsync=on", "wal_keep_size=64MB", "restore_command=false", *settings)
        self.place, self.programs = Path(self.server.data).parent, self.server.programs
        self.charges, self.last_order = SCRATCH / f"{self.name}.charges", None
        self.sql('CREATE ROLE app LOGIN; CREATE ROLE "On Call" LOGIN')
        self.install(version)
        self.major = int(self.sql("SHOW server_version_num")) // 10000

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.shell("pg_ctl -D standby -m immediate stop || true")
        self.server.stop()

    def install(self, version=None):
        self.sql(f"""CREATE EXTENSION ql3 {f"VERSION '{version}'" if version else ""}""")
        if not version:
            self.grant()

    def grant(self):
        self.sql("""SELECT ql3.ql3_grant('app', 'runtime'), ql3.ql3_grant('"On Call"', 'observer')""")

    def shell(self, script):
        owner = self.place.stat()
        user = {"user": owner.st_uid, "group": owner.st_gid, "extra_groups": []} if os.getuid() == 0 else {}
        environment = {"PATH": f"{self.programs}:/usr/bin:/bin", "HOME": str(self.place), "LC_ALL": "C.UTF-8",
                       "PGHOST": self.server.host, "PGPORT": self.server.port, "PGUSER": "postgres", "PGDATABASE": "postgres"}
        ran = subprocess.run(["sh", "-ec", script], cwd=self.place, env=environment, text=True, timeout=DEADLINE, check=False,
                             stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, **user)
        assert ran.returncode == 0, f"{script}\n{ran.stdout}"
        return ran.stdout

    def dsn(self, role="postgres"):
        return dsn_of(self.server, f"'{role}'")

    def rows(self, statement, role="postgres", **options):
        session = Session(self.dsn(role), **options)
        with contextlib.closing(session.connection):
            return session.rows(statement)

    def sql(self, statement, **options):
        return next(iter(self.rows(statement, **options)), [None])[0]

    def ql3(self, *words, role="On Call"):
        return subprocess.run([PROGRAM, *words], env=os.environ | {"QL3_DSN": self.dsn(role)}, text=True, capture_output=True,
                              stdin=subprocess.DEVNULL, timeout=DEADLINE, check=False)

    def charge(self, order=None):
        """Returns the exit status."""
        order = order or f"order-{next(numbers)}"
        status = self.ql3("dispatch", "--request", order, "--item", "card", "--action", "charge", "--",
                          "sh", "-c", f"echo {order} >>{shlex.quote(str(self.charges))}", role="app").returncode
        if status == 0:
            self.last_order = order
        return status

    def start(self):
        self.server.restart("immediate")
        until(lambda: not self.sql("SELECT pg_is_in_recovery()"), "the end of recovery")

    def stop(self, mode="fast"):
        self.shell(f"pg_ctl -D data -m {mode} stop")

    def back_up(self, options=""):
        self.shell(f"rm -rf backup; pg_basebackup -D backup -c fast -N {options}")

    def lose_server(self):
        """Its last charge is in no backup."""
        assert self.charge() == 0
        self.stop("immediate")
        self.shell("rm -r data")

    def restore(self, then="true"):
        self.lose_server()
        self.shell(f"cp -a backup data; {then}")
        self.start()

    def confirm(self, **options):
        assert self.sql("SELECT ql3.ql3_confirm_promotion(system_identifier, timeline, 'drained', 'checked')"
                        " FROM ql3.ql3_live_lineage()", **options) == "confirmed"

    def runs(self, event):
        reasons = self.rows("SELECT reason FROM ql3.dispatch_halted", role="On Call")
        same((reasons, self.charge(), self.ql3("status", "--check").returncode), ([], 0, 0), f"{event}: dispatch runs")

    def halts(self, event, names_backup):
        """Every reader looks before the first claim, which retries the last order."""
        reasons = [reason for reason, in self.rows("SELECT reason FROM ql3.dispatch_halted", role="On Call")]
        findings = json.loads(self.ql3("doctor", "--json").stdout)["findings"]
        texts = [each["text"] for each in findings if each["check"] == "halted"]
        methods = [command.split("'")[3] for command, in self.rows(
            "SELECT command FROM ql3.ql3_explain('dispatch', 'none') WHERE topic = 'confirm'", role="On Call")]
        backup = self.sql("SELECT backup FROM ql3.ql3_live_backup()", role="On Call") or "no backup"
        same((bool(reasons), len(texts), self.ql3("status", "--check").returncode), (True, 1, 1), f"{event}: the halt shows before any claim")
        same(({backup in text for text in reasons + texts}, methods),
             ({names_backup}, ["drained"] if names_backup else ["synchronous", "drained"]),
             f"{event}: {'the backup is named, with one method' if names_backup else 'both methods are offered'}")
        retry, fresh = self.charge(self.last_order), self.charge()
        charged = self.charges.read_text().split()
        same((retry != 0, fresh, len(charged)), (True, HALTED, len(set(charged))), vital(f"{event}: no card is charged"))

    def halts_once(self, event, names_backup):
        self.halts(event, names_backup)
        self.confirm()
        self.start()
        self.runs(f"{event}, confirmed, and a crash")

    def is_not_detected(self, event):
        """The manual says so, and advises a manual halt."""
        same(self.rows("SELECT 1 FROM ql3.dispatch_halted"), [], f"{event}: nothing shows the restore")
        halt = self.ql3("halt-dispatch", "--reason", "restored", role="postgres").stdout.strip()
        same(self.charge(self.last_order), HALTED, vital(f"{event}: a manual halt prevents the second charge"))
        self.ql3("unhalt-dispatch", halt, "--reason", "checked", "--yes", role="postgres").check_returncode()

    @property
    def standby_port(self):
        return int(self.server.port) + 1

    def start_standby(self):
        self.shell(f"pg_ctl -D standby -l standby.log -o '-p {self.standby_port}' -t {DEADLINE:.0f} start")

    def add_standby(self):
        self.shell("rm -rf standby; pg_basebackup -D standby -c fast -N -R")
        self.start_standby()

    def await_standby(self):
        self.sql("CHECKPOINT")
        end = self.sql("SELECT pg_current_wal_flush_lsn()")
        until(lambda: self.sql(f"SELECT pg_last_wal_replay_lsn() >= '{end}'", port=self.standby_port), "replication")

    def swap(self):
        """The standby's directory becomes `data`, and the primary's `standby`."""
        self.shell("pg_ctl -D standby -m fast stop")
        self.stop()
        self.shell("mv data old; mv standby data; mv old standby")
        self.start()

    def switch_over(self):
        self.await_standby()
        self.shell("pg_ctl -D standby promote")
        self.swap()
