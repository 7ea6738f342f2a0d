"""A stand-in for the Kubernetes API server, for transport faults. Deployments are tested against the real one (kube_cluster.py)."""

import base64
import json
import queue
import ssl
import sys
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.parse import parse_qs, urlsplit

TOKEN = "a-token"


def pod(name, phase="Running", *, created="2026-01-01T00:00:00Z", labels=None, ending=None, **containers):
    """Each container by its state, such as worker={"running": {"startedAt": …}}, or by state and last state."""
    statuses = []
    for container, state in containers.items():
        state, last = state if isinstance(state, tuple) else (state, {})
        statuses.append({"name": container, "state": state, "lastState": last, "restartCount": 1 if last else 0})
    metadata = {"name": name, "creationTimestamp": created, "labels": labels or {}}
    if ending:
        metadata["deletionTimestamp"] = ending
    return {"kind": "Pod", "apiVersion": "v1", "metadata": metadata, "status": {"phase": phase, "containerStatuses": statuses}}


class Kubernetes(ThreadingHTTPServer):
    """`pods` by namespace. `refuse` is a function of the query that returns a status to answer, or nothing.
    A watch delivers the bytes that are put into `events`, and ends at None.
    What is passed to `announce` also reaches a watch that begins later, unless a list has covered it."""

    daemon_threads = True

    def __init__(self, certificate):
        super().__init__(("127.0.0.1", 0), Answer)
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(f"{certificate}.pem", f"{certificate}.key")
        self.socket = context.wrap_socket(self.socket, server_side=True)
        self.pods, self.asked = {}, []
        self.events = queue.Queue()
        self.unlisted, self.lock = [], threading.Lock()
        self.watches = 0
        self.refuse = lambda query: None
        self.url = f"https://localhost:{self.server_address[1]}"
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def announce(self, data):
        with self.lock:
            self.unlisted.append(data)
            self.events.put(data)

    def handle_error(self, request, client_address):
        if not isinstance(sys.exc_info()[1], OSError):  # a client may hang up at any time
            super().handle_error(request, client_address)


class Answer(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def log_message(self, format, *args):  # pylint: disable=redefined-builtin
        pass

    def say(self, status, body):
        text = json.dumps(body).encode()
        self.send_response(status)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(text)))
        self.end_headers()
        self.wfile.write(text)

    def fail(self, status, reason):
        self.say(status, {"kind": "Status", "apiVersion": "v1", "status": "Failure", "reason": reason, "message": reason, "code": status})

    def stream(self):
        with self.server.lock:
            events = self.server.events = queue.Queue()
            for data in self.server.unlisted:
                events.put(data)
        self.server.watches += 1
        self.send_response(200)
        self.send_header("Connection", "close")
        self.end_headers()
        for data in iter(events.get, None):
            self.wfile.write(data)

    def do_GET(self):
        url = urlsplit(self.path)
        query = {name: values[0] for name, values in parse_qs(url.query).items()}
        if self.headers.get("Authorization") != f"Bearer {TOKEN}":
            return self.fail(401, "Unauthorized")
        parts = url.path.split("/")
        if parts[1:4] != ["api", "v1", "namespaces"] or parts[5:] != ["pods"]:
            return self.fail(404, "NotFound")
        self.server.asked.append(query)
        refused = self.server.refuse(query)
        if refused:
            return self.fail(refused, "Refused")
        if "watch" in query:
            return self.stream()
        pods = self.server.pods.get(parts[4], [])
        if "fieldSelector" in query:
            pods = [one for one in pods if query["fieldSelector"] == "metadata.name=" + one["metadata"]["name"]]
        else:
            self.server.unlisted = []
        first = int(base64.b64decode(query["continue"])) if query.get("continue") else 0
        end = first + int(query.get("limit") or len(pods))
        more = {"continue": base64.b64encode(b"%d" % end).decode(), "remainingItemCount": len(pods) - end} if end < len(pods) else {}
        return self.say(200, {"kind": "PodList", "apiVersion": "v1", "metadata": {"resourceVersion": "7", **more}, "items": pods[first:end]})
