"""The scenarios of lib/once.py for a client that outlives its server. Its program reads one request from each line of its input."""

import contextlib
import json
import os
import shutil
import signal
import subprocess
from pathlib import Path

import psycopg2

from program import Stage, ok, same, until
from tap import Throwaway


class LongLived:
    def __init__(self, once, **environment):
        self.process = subprocess.Popen(once.command_line("-", "true", environment), stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True,
                                        stderr=subprocess.DEVNULL, env={**once.environment, **environment})
        self.end = self.process.kill
        once.stage.runs.append(self)

    def report(self, request):
        print(request, file=self.process.stdin, flush=True)
        return json.loads(self.process.stdout.readline())

    def run(self, request):
        return self.report(request)["result"]


class Snapshots:
    """A part of the class Once."""

    def crash(self, meanwhile=lambda: None):
        server = int(Path(self.stage.data, "postmaster.pid").read_text().split()[0])
        os.kill(server, signal.SIGQUIT)
        until(lambda: not Path(self.stage.data, "postmaster.pid").exists(), "the server to end")
        meanwhile()
        self.restart()

    def a_reverted_snapshot(self):
        snapshot, client = f"{self.stage.dir}/snapshot", LongLived(self, POOL="1")
        kept, first, latest, new = (self.request() for _ in range(4))
        client.run(kept)
        self.crash(lambda: subprocess.run(["cp", "-a", self.stage.data, snapshot], check=True))
        same([client.run(first), client.run(latest)], ["done", "done"], "a crash halts nothing")
        self.crash(lambda: (shutil.rmtree(self.stage.data), os.rename(snapshot, self.stage.data)))
        # The server passes the position in the WAL that it had before.
        self.stage.ask("SELECT pg_logical_emit_message(true, 'filler', 'x'), pg_switch_wal(); CHECKPOINT")
        same([client.run(each) for each in (kept, first, latest, new)], ["done_before", "halted", "halted", "halted"], "a reverted snapshot")
        same([self.calls(each) for each in (first, latest, new)], [1, 1, 0], "nothing is called again")
        advice = client.report(new)["detail"]
        ok(latest in advice and "ql3 halt-dispatch --reason" in advice, "the client names the lost success, and the command that halts every caller", advice)
        for each in (first, latest):
            self.stage.ask("SELECT ql3.ql3_dispatch_record(%s, 'item', 'test', '{}', 'succeeded', 'lost in the snapshot')", each)
        same([client.run(each) for each in (first, latest, new)], ["done_before", "done_before", "done"], "it goes on once the actions are recorded")

    def a_hidden_system_identifier(self):
        self.stage.ask("REVOKE EXECUTE ON FUNCTION pg_control_system() FROM PUBLIC")
        client, first, second = LongLived(self), self.request(), self.request()
        same([client.run(each) for each in (first, second, first)], ["done", "done", "done_before"], "a role that cannot identify the server stores outcomes")
        self.stage.ask("GRANT EXECUTE ON FUNCTION pg_control_system() TO PUBLIC")
        self.crash()
        same(client.run(self.request()), "done", "and a crash halts nothing")

    def no_reverted_snapshot(self):
        """Each of these removes the client's latest success, or changes it, and the server then restarts."""
        client = LongLived(self)
        prune = "SELECT ql3.ql3_prune('1 us');"
        for name, statements in (
                ("pruning", [prune]), ("ql3_forget", [prune, "SELECT ql3.ql3_forget('{}', 'test')"]),
                ("an override", ["SELECT ql3.ql3_dispatch_override(attempt, state, 'failed', 'test') FROM ql3.ql3_dispatch_observe('{}', 'item')"])):
            request = self.request()
            client.run(request)
            for statement in statements:
                self.stage.ask(statement.format(request))
            self.crash()
            same(client.run(self.request()), "done", f"{name} and a crash halt nothing")

    def a_promotion_is_no_snapshot(self):
        """The server halts by itself then, and lets new requests pass."""
        standby = Throwaway(os.path.basename(self.stage.dir) + "_promoted", primary=self.stage)
        with contextlib.closing(psycopg2.connect(host=standby.host, port=standby.port, user="postgres", dbname="postgres")) as db:
            db.autocommit = True

            def ask(statement):
                with db.cursor() as cursor:
                    cursor.execute(statement)
                    return cursor.fetchone()[0] if cursor.description else None

            ask("ALTER SYSTEM SET primary_conninfo = ''")
            until(lambda: ask("SELECT pg_reload_conf() AND NOT EXISTS (SELECT FROM pg_stat_wal_receiver) AND current_setting('primary_conninfo') = ''"),
                  "the standby to be cut off")
            client = LongLived(self, DATABASE=self.databases(self.stage, standby))
            client.run(self.request())
            self.crash(lambda: (ask("SELECT pg_promote(true, 60)"),
                                same(client.run(ask("SELECT ql3.ql3_new_request()")), "done", "a success that a promotion has lost halts no new request")))
        standby.stop()

    def another_server_is_no_snapshot(self):
        """One source of connections can lead to several servers, as with shards, whose databases have the same name."""
        other = Stage(os.path.basename(self.stage.dir) + "_other")
        client = LongLived(self, DATABASE=self.databases(self.stage, other))
        client.run(self.request())
        self.crash(lambda: same(client.run(self.request()), "done", "a success on another server halts nothing"))
        other.stop()

    def a_test_reset(self):
        self.stage.ask("CREATE DATABASE test_shop")
        self.stage.connect("test_shop").cursor().execute("CREATE EXTENSION ql3; SELECT ql3.ql3_grant('supervisor', 'runtime')")
        self.stage.ask("LOAD 'ql3'")
        self.stage.ask("ALTER SYSTEM SET ql3.testing = on")
        self.restart()
        client, request = LongLived(self, DATABASE=self.environment["DATABASE"] + " dbname=test_shop"), self.request()
        client.run(request)
        self.stage.connect("test_shop").cursor().execute("SELECT ql3.ql3_test_reset()")
        self.crash()
        same(client.run(request), "done", "a test's reset and a crash halt nothing")
