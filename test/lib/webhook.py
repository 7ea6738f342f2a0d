"""A receiver for --notify and --on-recovery."""

import http.server
import json
import threading
import time

SECRET = "T000/B000/very-secret"


class Receiver(http.server.ThreadingHTTPServer):
    def __init__(self):
        super().__init__(("127.0.0.1", 0), Handler)
        self.messages, self.requests, self.status, self.open = [], 0, 200, threading.Event()
        self.times, self.retry_after, self.rejected = [], None, []
        self.open.set()
        self.url = f"http://127.0.0.1:{self.server_port}/{SECRET}"
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def events(self, event, state):
        return [each for message in self.messages for each in message["events"] if (each["event"], each["state"]) == (event, state)]


class Handler(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        body = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        status = self.server.status
        self.server.times.append(time.monotonic())
        self.server.requests += 1
        self.server.open.wait()
        if status == 200 and self.headers["Content-Type"] == "application/json":
            self.server.messages.append(body)
        else:
            self.server.rejected.append(body)
        self.send_response(status)
        if self.server.retry_after:
            self.send_header("Retry-After", self.server.retry_after)
        self.end_headers()

    def log_message(self, *_):
        pass
