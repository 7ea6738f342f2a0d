"""A staged incident: 300 healthy jobs, one lost host, one parked job and one unknown dispatch."""

import http.client
import json
import re
import urllib.parse
import uuid

from fleet import Fleet
from tap import DEADLINE, until

COUNTS = {"alive": 300, "unchecked": 0, "unknown": 4, "dead": 0, "parked": 1}
PARKED = "305"


def scrape_text(log):
    connection = http.client.HTTPConnection("127.0.0.1", int(re.search(r"metrics on port (\d+)", log)[1]), timeout=DEADLINE)
    connection.request("GET", "/metrics")
    text = connection.getresponse().read().decode()
    connection.close()
    return text


def scrape(log):
    """The metrics of the supervisor that wrote this log, by name and state."""
    samples = re.findall(r'^(ql3_\w+)\{.*?(?:state="(\w+)")?\} (\S+)$', scrape_text(log), re.M)
    return {f"{name} {state}".strip(): float(value) for name, state, value in samples}


class Incident(Fleet):
    def __init__(self, name, *settings):
        super().__init__(name, "fsync=on", *settings)
        self.ask("""
            SELECT ql3.ql3_detach_source('job');
            CREATE ROLE oncall LOGIN; CREATE ROLE watcher LOGIN; CREATE ROLE team LOGIN;
            SELECT ql3.ql3_grant('oncall', 'observer'), ql3.ql3_grant('oncall', 'operator'), ql3.ql3_grant('watcher', 'observer'),
                   ql3.ql3_grant('team', 'observer', '{job}'), ql3.ql3_grant('team', 'operator', '{job}')""")
        self.healthy = self.worker(300)
        self.add_tasks("worker-7:4100", 2)
        self.add_tasks("Worker-7:4200", 2)
        self.worker(1)
        self.ask("SELECT ql3.ql3_park('task', %s, 0, 'waiting for the storage migration')", PARKED)
        self.attempt = self.dispatch("order-1842", "payment")
        self.ask("SELECT ql3.ql3_dispatch_override(%s, 'claimed', 'unknown', 'the provider timed out')", self.attempt)
        self.supervisor = self.start("supervise", "--dsn", self.dsn(), "--probe", "task=process:")
        until(lambda: self.counts() == COUNTS, "the first checks", pause=0.3)

    def dispatch(self, request, item):
        token = str(uuid.uuid4())
        self.ask("SELECT ql3.ql3_dispatch_claim(%s, %s, 'charge', %s, 'billing', %s)", request, item, json.dumps({"order": request}), token)
        self.ask("SELECT ql3.ql3_dispatch_permit(%s, %s, 'billing', %s, %s)", request, item, token, str(uuid.uuid4()))
        return self.value("SELECT attempt::text FROM ql3.ql3_dispatch_observe(%s, %s)", request, item)

    def attach_jobs(self, *ids):
        """Adds the kind job, whose ids are text and which no supervisor checks."""
        self.jobs(*ids)
        self.ask("SELECT ql3.ql3_attach_source('job', 'lost_jobs', 'job_lost(text,text,timestamptz,text,jsonb)')")

    def counts(self):
        return dict(self.ask("SELECT state, jobs FROM ql3.job_counts WHERE kind = 'task'"))

    def shown_attempt(self, job, kind="task"):
        return self.value("SELECT attempt FROM ql3.ql3_jobs(%s, %s)", kind, job)

    def cli(self, *words, user="oncall"):
        return self.run(*words, "--dsn", self.dsn(user))

    def web(self, *words, dsn=None):
        """Starts ql3 web and returns its login link."""
        run = self.start("web", "--listen", "127.0.0.1:0", "--dsn", dsn or self.dsn("oncall"), *words)
        until(lambda: run.out.endswith("\n") or run.process.poll() is not None, "the login link")
        assert run.out, run.err
        return run.out.strip()


class Visitor:
    """An HTTP client that has logged in. Requests return the status and the body."""

    def __init__(self, link):
        url = urllib.parse.urlsplit(link)
        self.address = url.netloc
        self.prefix = url.path.removesuffix("/login")
        self.login = f"/login?{url.query}"
        self.cookie = ""
        self.send("GET", self.login)
        self.set_cookie = self.headers["Set-Cookie"]
        self.cookie = self.set_cookie.split(";")[0]
        self.token = ""

    def send(self, method, path, body=None, **headers):
        connection = http.client.HTTPConnection(self.address, timeout=DEADLINE)
        connection.request(method, self.prefix + path, body, {"Cookie": self.cookie, "Origin": f"http://{self.address}", **headers})
        with connection.getresponse() as response:
            self.headers = response.headers
            text = response.read().decode()
        if token := re.search(r'name="token" value="(\w+)"', text):
            self.token = token[1]
        return response.status, text

    def get(self, path, **fields):
        return self.send("GET", f"{path}?{urllib.parse.urlencode(fields)}")

    def post(self, path, fields, **headers):
        return self.send("POST", path, urllib.parse.urlencode({"token": self.token, **fields}, doseq=True), **headers)
