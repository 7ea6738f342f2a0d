"""The scenarios of lib/once.py for `check`. The program's check runs the file CHECK, whose exit status is 0 for a find and 1 for none."""

import os
import uuid
from pathlib import Path

from program import same, until


class Checks:
    """A part of the class Once."""

    def checking(self, request, script="true", **environment):
        """A retry whose check runs this script."""
        path = self.stage.file(f"check.{uuid.uuid4()}")
        Path(path).write_text(f'#!/bin/sh\necho "$QL3_REQUEST_UID" >>{self.stage.file("checks")}\n{script}\n')
        os.chmod(path, 0o755)
        return self.start(request, CHECK=path, **environment)

    def checks(self, request):
        path = Path(self.stage.file("checks"))
        return path.read_text().split().count(request) if path.exists() else 0

    def unknown_request(self, **environment):
        request = self.request()
        self.run(request, "exit 1", **environment)
        return request

    def on_attempt(self, request, expression):
        return self.stage.value(f"SELECT {expression} FROM ql3.ql3_dispatch_observe(%s, 'item')", request)

    def supervise(self, request, call):
        """A supervisor claims the attempt, and ends the claim with this call."""
        token, attempt = str(uuid.uuid4()), self.on_attempt(request, "attempt::text")
        version = self.stage.value("SELECT version FROM ql3.ql3_claim_jobs('probe', 1, '5 min', %s, '{dispatch}', NULL, '{dispatch}', %s, '{epoch}')",
                                   token, [attempt])
        if call:
            self.stage.ask(f"SELECT ql3.{call}('dispatch', %s, 'probe', %s, %s, 'unknown')", attempt, token, version)

    def value_of(self, client):
        """ql3 dispatch returns no value."""
        report = client.report()
        return "found" if "exit" in report else report.get("value") or report["detail"]

    def a_check_decides(self):
        request = self.request()
        client = self.held(request)
        client.process.kill()
        client.process.wait()
        same((self.checking(request).ended(), self.checks(request)), ("busy", 0), "a busy item is not checked")
        self.let_go()
        self.stage.ask("UPDATE ql3.dispatches SET observe_at = claimed_at WHERE request_uid = %s", request)
        retry = self.checking(request)
        same((retry.ended(), self.value_of(retry), self.checks(request)), ("done_before", "found", 1), "a check finds a killed caller's effect")
        same((self.state(request), self.calls(request)), ("succeeded", 1), "the success is recorded, without a call")
        same(self.value_of(self.checking(request)), "found", "a check supplies the value that was never stored")

        request = self.request()
        same(([self.checking(request).ended() for _ in range(2)], self.checks(request)), (["done", "done_before"], 0), "a usual call is not checked")

        request = self.unknown_request()
        self.supervise(request, "ql3_settle")
        self.proxy.order("swallow", "ql3_dispatch_found")
        same((self.checking(request).ended(), self.state(request), self.proxy.orders), ("done_before", "succeeded", []),
             "it waits for no supervisor's delay, and survives a lost reply")

        self.stage.ask("CREATE ROLE checker LOGIN; SELECT ql3.ql3_grant('checker', 'runtime', '{dispatch}')")
        limited = {"DATABASE": self.environment["DATABASE"] + " user=checker"}
        own, other = self.unknown_request(**limited), self.unknown_request()
        same([(self.checking(each, **limited).ended(), self.state(each)) for each in (own, other)], [("done_before", "succeeded"), ("unknown", "claimed")],
             "a limited role decides only its own attempts")

    def a_check_finds_nothing(self):
        request = self.unknown_request()
        self.stage.write("hold")
        hangs = f"while [ -e {self.stage.file('hold')} ]; do sleep 0.1; done"
        cases = [("finds nothing", "exit 1", {}), ("fails", "exit 2", {})]
        if not str(self.program[-1]).endswith(".py"):  # No deadline ends a plain check in Python.
            cases.append(("times out", hangs, {"DEADLINE": "3"}))
        for name, script, environment in cases:
            same(self.checking(request, script, **environment).ended(), "unknown", f"a check that {name}")
        self.let_go()
        claims = self.stage.value("SELECT count(*) FROM ql3.run_recovery_controls WHERE id = %s", self.on_attempt(request, "attempt::text"))
        same((self.state(request), self.calls(request), self.checks(request), claims), ("claimed", 1, len(cases), 0), "nothing is counted against the attempt")

    def a_check_leaves_it_to_the_operator(self):
        closed, released, pruned, throttled = self.unknown_request(), self.unknown_request(), self.unknown_request(), self.request()
        self.stage.ask("UPDATE ql3.dispatches SET observe_at = claimed_at - interval '1 day' WHERE request_uid = %s", closed)
        self.supervise(closed, "ql3_conclude")
        self.on_attempt(pruned, "ql3.ql3_dispatch_release(attempt, 'test')")
        self.stage.ask("SELECT ql3.ql3_prune('1 us')")
        self.on_attempt(released, "ql3.ql3_dispatch_release(attempt, 'test')")
        self.start(throttled, "exit 5").ended()
        for each in (released, pruned, throttled):
            self.run(each, "exit 1")
        for name, each, state in (("an attempt that a supervisor has closed", closed, "unknown"), ("an item that was released", released, "claimed"),
                                  ("an item whose release is pruned", pruned, "claimed")):
            same((self.checking(each).ended(), self.state(each)), ("unknown", state), f"{name} is not decided by a check")
        same(self.checking(throttled).ended(), "done_before", "a try that sent nothing is no obstacle")

    def a_check_is_overtaken(self):
        def release_and_retry(request):
            self.on_attempt(request, "ql3.ql3_dispatch_release(attempt, 'test')")
            self.run(request, "exit 1")

        for name, meanwhile, word, state in (
                ("an override", lambda each: self.on_attempt(each, "ql3.ql3_dispatch_override(attempt, state, 'failed', 'test')"), "done_before", "failed"),
                ("a supervisor's claim", lambda each: self.supervise(each, None), "done_before", "succeeded"),
                ("a release and a new attempt", release_and_retry, "unknown", "claimed")):
            request = self.unknown_request()
            self.stage.write("hold")
            retry = self.checking(request, f"while [ -e {self.stage.file('hold')} ]; do sleep 0.02; done")
            until(lambda request=request: self.checks(request), "the check")
            meanwhile(request)
            self.let_go()
            same((retry.ended(), self.state(request), self.value_of(retry) == "found"), (word, state, state == "succeeded" or "exit" in retry.report()),
                 f"{name} during the check: the call reports the server's record")
