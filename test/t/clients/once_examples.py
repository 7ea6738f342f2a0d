"""Runs the FAULTS of once.py against an example, which takes DATABASE REQUEST ITEM URL and exits as `ql3 dispatch` does.

A web service stands in for the action: it writes the ledger, runs the scenario's command, and turns its exit status into an HTTP status.
"""

import http.server
import subprocess
import threading

from once import EXITS, FAULTS, Client, Once
from proxy import Proxy
from tap import DEADLINE, EXTENDED, same

HTTP_STATUS = {0: 204, 3: 422, 5: 429}


class ExampleRun(Client):
    def __init__(self, example, request, command, **environment):
        self.example, self.request, self.calls_before = example, request, example.calls(request)
        super().__init__(example, request, command, **environment)

    def ended(self, limit=DEADLINE):
        return self.example.word_of(self, self.process.wait(limit))


class Example(Once):
    scenarios = FAULTS if EXTENDED else ("a_providers_bad_day",)

    def __init__(self, name, program, **environment):
        super().__init__(name, program, **environment)
        self.commands, example = {}, self

        class Provider(http.server.BaseHTTPRequestHandler):
            def do_POST(self):
                self.rfile.read(int(self.headers["Content-Length"]))
                request = self.path[1:].partition("?")[0]
                with open(example.ledger, "a", encoding="utf-8") as ledger:
                    ledger.write(f"{request} item\n")
                self.send_response(HTTP_STATUS.get(subprocess.call(["sh", "-c", example.commands[request]]), 503))
                self.send_header("Content-Length", "0")
                self.end_headers()

            def log_message(self, *_):
                pass

        self.provider = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Provider)
        threading.Thread(target=self.provider.serve_forever, daemon=True).start()

    def command_line(self, request, command, environment):
        self.commands[request] = command
        database = (self.environment | environment)["DATABASE"]
        return [*self.program, database, request, "item", f"http://127.0.0.1:{self.provider.server_port}/{request}"]

    def start(self, request, command="true", **environment):
        return ExampleRun(self, request, command, **environment)

    def is_over(self, request, name, calls=1):
        """Without a further run, which is costly in Java. The failover and callers.py cover repeats."""
        same((self.state(request), self.calls(request)), ("succeeded", calls), f"{name}: outcome and calls")

    def word_of(self, run, code):
        return EXITS.get(code) or f"exit status {code}: {run.said()}"

    def faults(self):
        for name in self.scenarios:
            getattr(self, name)()
        self.stage.stop()


class JdbcExample(Example):
    @staticmethod
    def database(host, port):
        return f"jdbc:postgresql://{host}:{port}/postgres?user=supervisor"

    def databases(self, *servers):
        addresses = ",".join(f"127.0.0.1:{Proxy(server, tcp=True).port}" for server in servers)
        return f"jdbc:postgresql://{addresses}/postgres?user=supervisor&targetServerType=primary"


class ReconcileExample(Example):
    """One round of the Go example, which tells only whether its object has succeeded or is still pending."""

    def word_of(self, run, code):
        if code == 0:
            return "done" if self.calls(run.request) > run.calls_before else "done_before"
        if code == 20:
            return "unknown" if self.state(run.request) else "not_sent"
        return super().word_of(run, code)
