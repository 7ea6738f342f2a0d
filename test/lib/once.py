"""The scenarios that every client's once() and `ql3 dispatch` pass. clients/README.md says what the program under test takes and
prints; a ledger outside the database counts the calls. In a test:

    Once("once_NAME", ["PROGRAM"], VARIABLE="of its environment").all()

`test/t/clients/once_NAME frozen halted` runs these two only, and ONCE_RUNS=1000 test/t/clients/once_NAME by_chance a thousand drawn ones.
"""

import contextlib
import json
import os
import random
import signal
import socket
import subprocess
import sys
import threading
import time
import uuid
from pathlib import Path

import psycopg2

from once_check import Checks
from once_operator import Operator
from once_snapshot import Snapshots
from pooler import Pooler
from program import Stage, main, ok, same, until
from proxy import Proxy
from tap import DEADLINE, EXTENDED, HERE, Throwaway, note

CLAIM, PERMIT, SETTLE = STEPS = ("ql3_dispatch_claim", "ql3_dispatch_permit", "ql3_dispatch_settle")

# What the exit codes of ql3 dispatch mean; with 4 it found no server that takes writes.
EXITS = {0: "done", 4: "not_sent", 10: "failed", 11: "busy", 12: "done_before", 13: "conflict", 14: "halted", 15: "unknown",
         16: "not_sent"}

# The examples pass these too; see once_examples.py.
FAULTS = ("a_providers_bad_day", "a_slow_provider", "abandoned_before_the_permit", "answers_lost_late_and_twice",
          "a_connection_limit", "a_restart_behind_a_pooler", "a_failover_in_the_call")
CLIENT_SCENARIOS = ("outcomes", "halted", "eight_at_once", "an_answer_after_giving_up", "refused_permit", "killed_at_every_step",
                    "killed_in_the_call", "restarts_at_every_step", "an_outage_when_the_call_ends", "a_row_that_a_failover_lost",
                    "extended_while_it_runs", "frozen", "cancelled", "cancelled_at_every_step", "nested", "through_a_pooler",
                    "a_check_decides")
# CI runs the whole matrix with the Python client, and these with the others.
BASIC_SCENARIOS = ("outcomes", "halted", "eight_at_once", "refused_permit", "killed_in_the_call", "a_check_decides")
# CI runs these only with ql3 dispatch, which starts fastest.
RARER_CHECKS = ("a_check_finds_nothing", "a_check_leaves_it_to_the_operator", "a_check_is_overtaken")
# These need a process that makes several calls, which ql3 dispatch is not.
LIBRARY_SCENARIOS = ("a_reverted_snapshot", "a_hidden_system_identifier", *("no_reverted_snapshot", "a_promotion_is_no_snapshot", "another_server_is_no_snapshot", "a_test_reset") * EXTENDED)


class Client:
    """One run of the program under test."""

    def __init__(self, once, request, command, **environment):
        self.out = once.stage.file(f"out.{uuid.uuid4()}")
        with open(self.out, "w", encoding="utf-8") as out, open(self.out + ".err", "w", encoding="utf-8") as err:
            self.process = subprocess.Popen(
                once.command_line(request, command, environment), stdin=subprocess.DEVNULL, stdout=out, stderr=err,
                env={**once.environment, **environment}, start_new_session=True)
        once.stage.runs.append(self)

    def end(self):
        if self.process.poll() is None:
            self.process.kill()

    def signal(self, number):
        self.process.send_signal(number)
        # Other threads keep running until one of them has received the signal.
        if number == signal.SIGSTOP:
            with contextlib.suppress(ChildProcessError):
                os.waitid(os.P_PID, self.process.pid, os.WSTOPPED | os.WEXITED | os.WNOWAIT)

    def ended(self, limit=DEADLINE):
        """The word it printed; None where it was killed before."""
        self.process.wait(limit)
        with open(self.out, encoding="utf-8") as out:
            lines = out.read().splitlines()
        said = json.loads(lines[-1]) if lines else {"result": None}
        if "result" in said:
            return said["result"]
        return "done_before" if said["end"] == "concluded" else EXITS[said["exit"]]

    def report(self):
        self.ended()
        with open(self.out, encoding="utf-8") as out:
            return json.loads(out.read().split("\n")[-2])

    def said(self):
        with open(self.out + ".err", encoding="utf-8") as err:
            return err.read()


class Once(Checks, Snapshots):
    """`program` is a command. `cancels` is how many interrupts it takes until it leaves a call that runs."""

    scenarios = (*FAULTS, *CLIENT_SCENARIOS, *RARER_CHECKS, "by_chance") if EXTENDED else BASIC_SCENARIOS

    def __init__(self, name, program, cancels=1, **environment):
        self.program, self.cancels, self.count = program, cancels, 0
        self.stage = Stage(name)
        self.proxy = Proxy(self.stage, tcp=True)
        self.ledger = self.stage.file("ledger")
        self.environment = {**self.stage.environment, **environment, "LEDGER": self.ledger,
                            "DATABASE": self.database(self.proxy.host, self.proxy.port)}

    @staticmethod
    def database(host, port):
        return f"host={host} port={port} user=supervisor dbname=postgres"

    def databases(self, *servers):
        hosts, ports = (",".join(str(getattr(server, name)) for server in servers) for name in ("host", "port"))
        return self.database(hosts, ports) + " target_session_attrs=read-write"

    def command_line(self, request, command, _environment):
        return [*self.program, request, "item", "sh", "-c", command]

    # --- what a scenario says ----------------------------------------------------------------------

    def request(self):
        self.count += 1
        return f"request-{self.count}"

    def start(self, request, command="true", **environment):
        return Client(self, request, command, **environment)

    def run(self, request, command="true", **environment):
        """The word of a run; what was not sent is tried again, as its caller would."""
        while True:
            word = self.start(request, command, **environment).ended()
            if word != "not_sent":
                return word

    def calls(self, request):
        try:
            with open(self.ledger, encoding="utf-8") as ledger:
                return ledger.read().splitlines().count(f"{request} item")
        except FileNotFoundError:
            return 0

    def state(self, request):
        """Of the attempt that stands for the item."""
        rows = self.stage.ask("SELECT state FROM ql3.dispatches WHERE request_uid = %s AND state <> 'released'", request)
        return rows[0][0] if len(rows) == 1 else rows or None

    def permitted(self, request):
        return self.stage.value("SELECT bool_or(permitted_at IS NOT NULL) FROM ql3.dispatches WHERE request_uid = %s "
                                "AND state <> 'released'", request)

    def is_over(self, request, name, word="done", state="succeeded", calls=1):
        """It stands in the database and in the ledger, and a further run changes neither."""
        same((self.state(request), self.calls(request)), (state, calls), f"{name}: outcome and calls")
        same((self.run(request), self.calls(request)), ("done_before", calls), f"{name}: is not called again")

    def recover(self):
        """One look at every attempt that outlived its writer, by somebody who can read the ledger."""
        db = self.stage.connect()
        token = str(uuid.uuid4())
        with db.cursor() as cursor:
            cursor.execute("SELECT id, version, source->>'request_uid', (source->>'permitted')::bool FROM ql3.ql3_claim("
                           "'recovery', 100, '30 s', %s, '{dispatch}')", (token,))
            for attempt, version, request, permitted in cursor.fetchall():
                verdict = "succeeded" if self.calls(request) else "failed" if permitted else "not_sent"
                cursor.execute("SELECT ql3.ql3_conclude('dispatch', %s, 'recovery', %s, %s, %s, '{}')",
                               (attempt, token, version, verdict))
        db.close()

    def recovered(self, request):
        """Recovery has come to the attempt that stands, if there is one; nobody waits until it is due."""
        def closed():
            self.stage.ask("UPDATE ql3.dispatches SET observe_at = claimed_at - interval '1 day' "
                           "WHERE request_uid = %s AND state = 'claimed'", request)
            self.stage.put_off_no_longer()
            self.recover()
            return self.state(request) != "claimed"
        until(closed, "recovery")

    def restart(self):
        self.stage.restart("immediate")
        self.stage.db = self.stage.connect()

    def accident(self, when, function, act, **environment):
        """A run during which `act` happens before the server gets this statement, or before its answer is handed on."""
        request, client = self.request(), []
        self.proxy.order(when, function, lambda: until(lambda: client, "the client") and act(client[0]) and None)
        client.append(self.start(request, **environment))
        return request, client[0]

    def held(self, request, command="true", **environment):
        """A run whose action has begun, and goes on until the file `hold` is gone."""
        self.stage.write("hold")
        client = self.start(request, f"while [ -e {self.stage.file('hold')} ]; do sleep 0.02; done; {command}", **environment)
        until(lambda: self.calls(request), "the call")
        return client

    def let_go(self):
        os.unlink(self.stage.file("hold"))

    def pooler(self):
        """A new PgBouncer in transaction mode."""
        with socket.create_server(("127.0.0.1", 0)) as free:
            port = free.getsockname()[1]
        owner = os.stat(self.stage.value("SHOW data_directory")).st_uid
        self.stage.runs.append(Pooler(self.stage.host, self.stage.port, f"{self.stage.host}.{port}", owner, tcp=port, user="supervisor"))
        return self.stage.runs[-1]

    # --- the scenarios -----------------------------------------------------------------------------

    def outcomes(self):
        for command, word, state, again in (("true", "done", "succeeded", "done_before"),
                                            ("exit 3", "failed", "failed", "done_before"),
                                            ("exit 1", "unknown", "claimed", "unknown"),
                                            ("kill -9 $$", "unknown", "claimed", "unknown")):
            request = self.request()
            same((self.run(request, command), self.state(request)), (word, state), f"{command}: {word}")
            same((self.run(request), self.calls(request)), (again, 1), f"{command}: is not called again")

    def a_providers_bad_day(self):
        """Exit status 5 stands for HTTP 429, and 1 for HTTP 503."""
        request = self.request()
        same((self.start(request, "exit 5").ended(), self.state(request)), ("not_sent", None), "429: the item is free")
        same((self.run(request, "exit 1"), self.run(request), self.calls(request)), ("unknown", "unknown", 2), "503: it is not sent again")
        released = self.stage.run("release-dispatch", request, "--dsn", self.stage.dsn("postgres"), "--reason", "checked", "--yes")
        same((released.code, self.run(request)), (0, "done"), "after an operator's release, the same key succeeds")
        self.is_over(request, "a provider's bad day", calls=3)

    def a_slow_provider(self):
        """Two calls time out. The provider completes one of them later, within observe_after, and has lost the other."""
        late, lost, operator = self.request(), self.request(), Operator(self.stage)
        self.stage.write("hold")
        finishes_later = f"(while [ -e {self.stage.file('hold')} ]; do sleep 0.02; done; {operator.effect(late)}) >/dev/null 2>&1 &"
        same((self.run(late, f"{finishes_later} exit 1"), self.run(lost, "exit 1")), ("unknown", "unknown"), "two calls time out")
        operator.wait(200, late, lost)
        operator.follow_advice(late, lost)
        same(self.run(late, operator.effect(late)), "unknown", "no advice frees an item while its provider may be working")
        self.let_go()
        until(lambda: operator.effects(late), "the provider")
        operator.wait(100, late, lost)
        operator.follow_advice(late, lost)
        same([(self.run(each, operator.effect(each)), operator.effects(each)) for each in (late, lost)], [("done_before", 1), ("done", 1)],
             "after observe_after, the advice makes each arrive once")

    def abandoned_before_the_permit(self):
        request, client = self.accident("after", CLAIM, lambda client: client.process.kill())
        client.process.wait()
        self.stage.ask("UPDATE ql3.dispatches SET observe_at = claimed_at WHERE request_uid = %s", request)
        same((self.run(request), self.calls(request)), ("done", 1), "a caller that died before its permit needs no supervisor")

    def a_connection_limit(self):
        def rejections():
            return Path(self.stage.dir, "log").read_text(errors="replace").count("too many connections")

        request = self.request()
        client, before = self.held(request), rejections()
        self.stage.ask("ALTER ROLE supervisor CONNECTION LIMIT 0")
        self.stage.ask("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = 'supervisor'")
        until(lambda: not self.stage.ask("SELECT 1 FROM pg_stat_activity WHERE usename = 'supervisor'"), "its sessions to end")
        self.let_go()
        until(lambda: rejections() > before + 1 or client.process.poll() is not None, "two rejected connections")
        self.stage.ask("ALTER ROLE supervisor CONNECTION LIMIT -1")
        same((client.ended(), self.state(request), self.calls(request)), ("done", "succeeded", 1), "a success at a connection limit is stored")

    def a_restart_behind_a_pooler(self):
        request, pooler = self.request(), self.pooler()
        client = self.held(request, DATABASE=self.database("127.0.0.1", pooler.port))
        # The outcome's statement waits for this lock, so the crash reaches the client as an error of PgBouncer's.
        with contextlib.closing(self.stage.connect()) as blocker:
            blocker.cursor().execute("BEGIN; LOCK ql3.dispatches")
            self.let_go()
            until(lambda: self.stage.ask("SELECT 1 FROM pg_locks WHERE NOT granted"), "the outcome's statement")
            self.restart()
        same((client.ended(), self.state(request), self.calls(request)), ("done", "succeeded", 1), "a success at a restart behind PgBouncer is stored")
        pooler.end()

    def halted(self):
        request, halt = self.request(), self.stage.value("SELECT ql3.ql3_halt_dispatch('test')")
        same((self.start(request).ended(), self.calls(request)), ("halted", 0), "halted: no call")
        self.stage.ask("SELECT ql3.ql3_unhalt_dispatch(%s, 'test')", halt)
        same(self.run(request), "done", "then it is done")

    def eight_at_once(self):
        request = self.request()
        words = sorted(client.ended() for client in [self.start(request) for _ in range(8)])
        ok(words.count("done") == 1 and set(words) <= {"busy", "done", "done_before"}, "eight at once: one does it", words)
        self.is_over(request, "eight at once")

    def answers_lost_late_and_twice(self):
        """`late`: the statement arrives when all is over, though it was sent again meanwhile."""
        for function in STEPS:
            for what in ("lose", "swallow", "warn", "late"):
                request, name = self.request(), f"{what} {function}"
                done = len(self.proxy.done)
                self.proxy.order(what, function)
                same((self.run(request), len(self.proxy.done) - done), ("done", 1), name)
                self.proxy.deliver()
                ok(self.permitted(request), f"{name}: called by permission")
                same(self.stage.value("SELECT count(*) FROM ql3.dispatches WHERE request_uid = %s", request),
                     1 + (function == PERMIT), f"{name}: an unclear permission is given up, and nothing else")
                self.is_over(request, name)
        request = self.request()
        self.proxy.order("warn", SETTLE)
        self.proxy.order("lose", SETTLE)
        same((self.run(request), self.proxy.orders), ("done", []), "an outcome that the standbys may not have is told again")
        request = self.request()
        for what, function in (("lose", CLAIM), ("late", CLAIM), ("late", PERMIT), ("swallow", SETTLE), ("late", SETTLE),
                               ("lose", SETTLE)):
            self.proxy.order(what, function)
        same((self.run(request), self.proxy.orders), ("done", []), "one after the other")
        self.proxy.deliver()
        self.is_over(request, "one after the other")

    def an_answer_after_giving_up(self):
        """The permission is held back until its client has said that it will never call."""
        request, client = self.accident("after", PERMIT, lambda _: until(
            lambda: query(self.stage, "SELECT count(*) FROM ql3.dispatches WHERE state = 'released' AND request_uid = %s",
                          f"request-{self.count}"), "its not_sent"))
        word = client.ended()
        same((word, self.calls(request)), ("not_sent", 0) if word == "not_sent" else ("done", 1), "a permission that comes too late")
        same(self.run(request) if word == "not_sent" else word, "done", "is not used, and a new one is")
        self.is_over(request, "a permission that comes too late")

    def refused_permit(self):
        """An operator closes the attempt between its claim and its permit."""
        request, client = self.accident("first", PERMIT, lambda _: query(
            self.stage, "SELECT ql3.ql3_dispatch_override(attempt, state, 'succeeded', 'done manually') "
                        "FROM ql3.ql3_dispatch_observe(%s, 'item')", f"request-{self.count}"))
        client.ended()
        self.is_over(request, "a refused permit", calls=0)

    def killed_at_every_step(self):
        for function in STEPS:
            for when in ("first", "after"):
                request, client = self.accident(when, function, lambda client: client.process.kill())
                name = f"killed {when} {function}"
                same(client.ended(), None, name)
                self.recovered(request)
                called = self.calls(request)
                same(called, int(function == SETTLE), f"{name}: calls so far")
                # Nobody can say of a permission that it was not used: the item stays closed.
                free = function == CLAIM or (function, when) == (PERMIT, "first") and self.state(request) is None
                same(self.run(request), "done" if free else "done_before", f"{name}: then")
                same(self.calls(request), called + free, f"{name}: calls at the end")

    def killed_in_the_call(self):
        request = self.request()
        client = self.held(request)
        client.process.kill()
        client.process.wait()
        same(self.start(request).ended(), "busy", "killed in the call: nobody else calls")
        self.stage.ask("UPDATE ql3.dispatches SET observe_at = claimed_at WHERE request_uid = %s", request)
        same(self.start(request).ended(), "unknown", "killed in the call: once its time is over, nobody knows")
        self.recovered(request)
        self.let_go()
        self.is_over(request, "killed in the call")

    def restarts_at_every_step(self):
        for function in STEPS:
            for when in ("first", "after"):
                request, client = self.accident(when, function, lambda _: self.restart())
                word = client.ended()
                same(self.run(request) if word == "not_sent" else word, "done", f"restart {when} {function}")
                self.is_over(request, f"restart {when} {function}")

    def an_outage_when_the_call_ends(self):
        request = self.request()
        client = self.held(request, "exit 3")
        self.stage.ask("ALTER ROLE supervisor CONNECTION LIMIT 0; ALTER ROLE supervisor SET default_transaction_read_only = on")
        self.stage.ask("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = 'supervisor'")  # those of a pool
        self.let_go()
        until(client.said, "its first try")
        self.restart()
        self.stage.ask("ALTER ROLE supervisor CONNECTION LIMIT -1")
        self.stage.ask("ALTER ROLE supervisor RESET default_transaction_read_only")
        same(client.ended(), "failed", "an outage when the call ends")
        self.is_over(request, "an outage when the call ends", state="failed")

    def a_row_that_a_failover_lost(self):
        request = self.request()
        client = self.held(request)
        self.stage.ask("DELETE FROM ql3.dispatches WHERE request_uid = %s", request)
        self.let_go()
        same(client.ended(), "done", "a row that a failover lost")
        self.is_over(request, "a row that a failover lost")

    def a_failover_in_the_call(self):
        """To a standby that has the first attempt and has lost the second."""
        standby = Throwaway(os.path.basename(self.stage.dir) + "_standby", primary=self.stage)
        both = {"DATABASE": self.databases(self.stage, standby)}
        requests = self.request(), self.request()
        clients = [self.held(requests[0], **both)]
        until(lambda: query(standby, "SELECT count(*) FROM ql3.dispatches WHERE request_uid = %s AND permitted_at IS NOT NULL",
                            requests[0]), "the standby to have the first")
        query(standby, "ALTER SYSTEM SET primary_conninfo = ''")
        query(standby, "SELECT pg_reload_conf()")
        until(lambda: not query(standby, "SELECT count(*) FROM pg_stat_wal_receiver"), "the standby to be cut off")
        clients.append(self.held(requests[1], **both))
        with open(f"{self.stage.data}/postmaster.pid", encoding="ascii") as file:
            os.kill(int(file.readline()), signal.SIGQUIT)
        query(standby, "SELECT pg_promote(true, 60)")
        self.let_go()
        same([client.ended() for client in clients], ["done", "done"], "a failover in the call")
        same([query(standby, "SELECT state FROM ql3.ql3_dispatch_observe(%s, 'item')", request) for request in requests],
             ["succeeded", "succeeded"], "the new primary has both outcomes")
        same([self.start(request, **both).ended() for request in requests], ["done_before"] * 2, "and nobody calls again there")
        same([self.calls(request) for request in requests], [1, 1], "a failover in the call: calls")
        standby.stop()
        self.restart()

    def extended_while_it_runs(self):
        request = self.request()
        client = self.held(request, OBSERVE_AFTER="3")
        for number in ("an", "another"):
            before = self.stage.value("SELECT observe_at FROM ql3.dispatches WHERE request_uid = %s", request)
            until(lambda seen=before: self.stage.value("SELECT observe_at > %s FROM ql3.dispatches WHERE request_uid = %s",
                                                       seen, request), "an extension")
            ok(True, f"{number} extension")
        self.let_go()
        same(client.ended(), "done", "extended while it runs")

    def frozen(self):
        """Before the call: until somebody else has looked. Then it must not call any more."""
        request, client = self.accident("after", PERMIT, lambda client: client.signal(signal.SIGSTOP), OBSERVE_AFTER="8")
        until(lambda: self.stage.value("SELECT max(permitted_at) < clock_timestamp() - interval '4 s' FROM ql3.dispatches "
                                       "WHERE request_uid = %s", request), "half of its eight seconds")
        self.recovered(request)
        client.signal(signal.SIGCONT)
        same((client.ended(), self.calls(request)), ("done_before", 0), "frozen before the call: it does not call late")
        request = self.request()
        client = self.held(request)
        client.signal(signal.SIGSTOP)
        self.recovered(request)
        self.let_go()
        client.signal(signal.SIGCONT)
        same(client.ended(), "done", "frozen in the call: its outcome is stored")
        self.is_over(request, "frozen in the call")

    def cancel(self, request):
        client = self.held(request)
        client.signal(signal.SIGINT)
        if self.cancels > 1:  # signals in quick succession count as one
            until(lambda: client.signal(signal.SIGINT) or client.process.poll() is not None, "a later signal to end it", pause=0.2)
        client.process.wait(DEADLINE)

    def cancelled(self):
        request, operator = self.request(), Operator(self.stage)
        self.cancel(request)
        operator.wait(200, request)
        operator.follow_advice(request)
        self.recover()
        same(self.stage.ask("SELECT state, writer_outcome, ql3.ql3_dispatch_release(attempt, 'too early') FROM ql3.dispatches "
                            "WHERE request_uid = %s", request), [("claimed", "unknown", "interrupted")],
             "cancelled: it may still run, so neither a probe nor a release ends it")
        same(self.start(request).ended(), "busy", "cancelled: nobody else calls")
        self.let_go()
        operator.wait(100, request)
        operator.follow_advice(request)
        if self.cancels > 1:
            same(self.state(request), "claimed", "no release is advised for a program that was left running")
            self.stage.ask("SELECT ql3.ql3_dispatch_release(attempt, 'it has ended') FROM ql3.dispatches WHERE request_uid = %s", request)
        same((self.run(request), self.calls(request)), ("done", 2), "cancelled without an effect: it is sent again after observe_after")

    def cancelled_at_every_step(self):
        def interrupt(client):
            client.signal(signal.SIGINT)
            with contextlib.suppress(subprocess.TimeoutExpired):  # It may wait for the statement that is held back here.
                client.process.wait(0.5)

        for function in STEPS:
            for when in ("first", "after"):
                request, client = self.accident(when, function, interrupt)
                client.process.wait(DEADLINE)
                expected = "done_before" if function == SETTLE else "done"
                same((self.run(request), self.calls(request)), (expected, 1), f"cancelled {when} {function}: then {expected}")

    def nested(self):
        request = self.request()
        same(([self.start(request, NESTED="1").ended() for _ in range(2)], self.calls(request)), (["unknown"] * 2, 1),
             "what a nested call declares does not apply to the outer one")

    def through_a_pooler(self):
        port = self.pooler().port
        for _ in range(5):
            request = self.request()
            same(self.run(request, DATABASE=self.database("127.0.0.1", port)), "done", "through a pooler in transaction mode")
            self.is_over(request, "through a pooler")

    # --- by chance ---------------------------------------------------------------------------------

    def by_chance(self, runs=int(os.environ.get("ONCE_RUNS", "40")), seed=int(os.environ.get("ONCE_SEED", "1")), at_once=4):
        """Requests with up to three clients each, behind a network that cuts, delays and repeats; clients are killed, cancelled and
        frozen, the server crashes, and somebody looks at what is left."""
        network = subprocess.Popen([f"{HERE}/mischief_proxy.py", f"{self.stage.host}/.s.PGSQL.{self.stage.port}", str(seed)],
                                   stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, text=True)
        network.end = network.kill  # with the stage
        self.stage.runs.append(network)
        database = self.database("127.0.0.1", int(network.stdout.readline()))
        chance, results, mute, lock, over = random.Random(seed), [], [], threading.Lock(), threading.Event()
        requests = [(f"chance-{seed}-{number}", random.Random(seed * 1_000_003 + number)) for number in range(runs)]
        waiting = requests[::-1]

        def one(request, draw):
            clients = []
            for _ in range(draw.choice((1, 1, 2, 3))):
                command = draw.choice(("true", "true", "exit 3", "exit 1"))
                client = self.start(request, command, DATABASE=database, OBSERVE_AFTER=draw.choice(("2", "5", "300")),
                                    NESTED=draw.choice(("", "", "", "1")), POOL=draw.choice(("", "1")))
                clients.append(client)
                fate, moment = draw.choice(("", "", "kill", "freeze", "cancel")), 0.8 * draw.random()
                client.may_be_mute = fate in ("kill", "cancel")
                if fate:
                    over.wait(moment)
                    client.signal({"kill": signal.SIGKILL, "freeze": signal.SIGSTOP, "cancel": signal.SIGINT}[fate])
                if fate == "freeze":
                    over.wait(3 * draw.random() ** 2)
                    client.signal(signal.SIGCONT)
            with lock:
                results.extend((request, client.ended(2 * DEADLINE)) for client in clients)
                mute.extend(client.said() for client in clients if not client.may_be_mute and not client.ended())

        def work():
            while waiting:
                one(*waiting.pop())

        def look():
            while not over.wait(0.5):
                try:
                    self.recover()
                except psycopg2.Error:
                    pass  # the server is down

        threads = [threading.Thread(target=work, daemon=True) for _ in range(at_once)]
        looks = threading.Thread(target=look, daemon=True)
        for thread in (*threads, looks):
            thread.start()
        crashes = 0
        while any(thread.is_alive() for thread in threads):
            time.sleep(chance.uniform(5, 15))
            self.restart()
            crashes += 1
        over.set()
        looks.join()
        network.terminate()
        note(f"seed {seed}: {runs} requests, {len(results)} clients, {crashes} crashes, network: {network.communicate()[0].strip()}")
        words = [word for _, word in results]
        note(f"results: { {str(word): words.count(word) for word in sorted(set(words), key=str)} }")
        same(mute, [], "who isn't killed says what has come of it")
        self.check(requests, results)

    def check(self, requests, results):
        """The ledger and what the clients said, against the database."""
        facts = {}
        for request, outcome in self.stage.ask("SELECT request_uid, writer_outcome FROM ql3.dispatches"):
            facts.setdefault(request, []).append(outcome)
        calls = {request: self.calls(request) for request, _ in requests}
        note(f"calls: {sum(calls.values())}")
        same([request for request, count in calls.items() if count > 1], [], "0 double calls")
        stored = {"done": "succeeded", "failed": "failed"}
        same([(request, word, facts.get(request)) for request, word in results
              if word in stored and stored[word] not in facts.get(request, [])], [], "0 lost outcomes")
        same([request for request, word in results if word in ("done", "failed") and not calls[request]], [],
             "no outcome of no call")
        same([request for request, count in calls.items() if count and not self.permitted(request)], [], "no call without permission")
        same([request for request, count in calls.items() if count and (self.state(request) in (None, "not_sent"))], [],
             "what was called is not free")

    def all(self, *own):
        """`own` are scenarios of this client alone."""
        main(*(getattr(self, name) for name in sys.argv[1:] or own + self.scenarios))


def query(server, statement, *values):
    """A value over a connection of its own: of another server, or for a thread."""
    db = psycopg2.connect(host=server.host, port=server.port, user="postgres", dbname="postgres")
    db.autocommit = True
    try:
        with db.cursor() as cursor:
            cursor.execute(statement, values or None)
            return cursor.fetchone()[0] if cursor.description else None
    finally:
        db.close()
