"""Models of wrappers, workers and a supervisor, which call the installed SQL as time advances.

Host follows src/cli/run/renewer.cpp and duties.cpp. The C++ itself, locks and poolers need real processes.
"""

import contextlib
import itertools
import json
import random
import signal

from database import HOME, SLOTS, START, database_with
from wrapped import Session

T = 30  # --presume-dead
LEASE = 12
STEP = 0.25
CASES = {}


def case(*options, variants=((),)):
    """Declares a function of a World whose table is attached with these options. Each variant is a tuple of further arguments."""
    def declare(play):
        CASES[f"{play.__module__}.{play.__name__}"] = play, options, variants
        return play
    return declare


class Host:
    """A wrapper and its worker.

    habit: the worker "polls", "sleeps" between statements, or "locks" in an open transaction.
    route: "direct", "proxy" or "pooler".
    patience: --presume-dead, with --presume-closed. Without it, `freezes` chooses between the lease and --no-freeze.

    Every third wrapper makes no quiet renewal, as after an error.
    """

    def __init__(self, world, habit="polls", route="direct", patience=T, freezes=False, pool=1):
        self.world, self.habit, self.route, self.pool = world, habit, route, pool
        self.patience, self.freezes = patience, freezes
        self.tag = f"ql3:{len(world.hosts):016x}"
        self.session, self.worker_sessions, self.writer = None, [], None
        self.refusal = self.failed_test = self.witness_at = self.idle_since = self.reported_at = None
        self.is_paused = self.is_killed = self.reconnected = False
        self.due, self.failures, self.retest_at = world.now + world.chance.random(), 0, 0
        self.has_quiet = len(world.hosts) % 3 != 2
        self.is_quiet = self.is_witness = self.keeps_turn = False
        self.stops = []  # each as (time, job or queue, seconds of grace)
        world.hosts.append(self)

    # Events

    def refuse(self, why="connection"):
        self.refusal = why

    def lose_sessions(self, of_worker=True):
        self.world.close([self.session, *(self.worker_sessions if of_worker else ())])

    def abandon_session(self):
        """The wrapper's connection breaks, and the server does not notice."""
        self.session, self.reconnected = None, True

    def pause(self):
        self.is_paused = True

    def resume(self):
        self.is_paused = self.is_killed

    def vanish(self):
        self.lose_sessions()
        self.pause()

    def exit(self, status=signal.SIGKILL, closes_sessions=True):
        if closes_sessions:
            self.world.close(self.worker_sessions)
        self.call("exit", int(status))
        self.release()
        self.lose_sessions(of_worker=False)
        self.pause()

    def write(self, statement, *values):
        """The worker has a real session for its writes, because the trigger keeps state in it."""
        self.writer = self.writer or self.world.real_session(application_name=self.tag)
        return self.world.rows(statement, *values, through=self.writer)

    def take(self, job):
        self.world.add(job)
        taken = self.write("UPDATE jobs SET status = 'running', attempts = attempts + 1 WHERE id = %s AND status = 'queued' RETURNING id", job)
        assert taken, f"job {job} can be taken"
        return self

    def finish(self, job):
        self.write("UPDATE jobs SET status = 'done' WHERE id = %s", job)
        return self

    def column(self, name):
        rows = self.world.rows(f"SELECT {name} FROM {HOME}_incarnations WHERE host = %s", self.tag)
        return rows[0][0] if rows else None

    # The wrapper's loop

    def call(self, function, *arguments):
        return self.world.rows(f"SELECT * FROM {HOME}_incarnation_{function}(%s{', %s' * len(arguments)})", self.tag, *arguments,
                               session=self.session)

    def release(self):
        self.world.rows(f"SELECT {HOME}_incarnation_release()", session=self.session)

    def obstacle(self):
        return self.refusal or self.world.obstacle(self.route)

    def step(self):
        world = self.world
        if self.is_paused:
            return
        while self.reported_at and len(self.worker_sessions) < self.pool and not self.obstacle():
            self.worker_sessions.append(world.connect(self.tag, locks=self.habit == "locks"))
        if self.worker_sessions and self.habit == "polls":
            self.worker_sessions[0]["used"] = world.server_time()
        if world.now < self.due:
            return
        if self.session or not self.obstacle():
            self.renew()
        else:
            longest = 2 if self.route == "direct" else 4
            self.due = world.now + min(0.125 * 2 ** self.failures, longest * 5 / 6) * world.chance.uniform(0.8, 1.2)
            self.failures += 1

    def renew(self):
        world = self.world
        self.session = self.session or world.connect("ql3 run")
        if not self.reported_at:
            self.call("register", f"{LEASE} s", self.tag, 1, "0", self.route == "pooler")
            self.call("due", True)
            self.call("stop", False)
        terms = self.patience and f"{self.patience} s", self.route == "direct", True
        self.is_quiet = self.has_quiet and not (self.freezes or self.reconnected or self.keeps_turn) and self.call("quiet", *terms)[0][0]
        [(result, is_witness)] = [("renewed", False)] if self.is_quiet else self.call("attend", self.freezes, *terms, self.reconnected)
        self.is_witness, self.keeps_turn = is_witness, is_witness and self.is_witness
        self.reported_at, self.reconnected, self.failures, self.due = world.now, False, 0, world.now + LEASE / 6
        if result in ("forfeited", "ended"):
            self.is_killed = True
            self.vanish()
            return
        if world.has_stops:
            self.take_stops()
        needs_entry = (self.is_witness or self.witness_at) and self.take_turn()
        if needs_entry or self.failed_test and world.now > self.retest_at:
            self.failed_test, self.retest_at = self.obstacle(), world.now + 30
            self.call("entry", self.failed_test)
        if result == "release":
            self.release()

    def take_turn(self):
        [(wait_ms, needs_entry, _)] = self.call("turn", True)
        self.witness_at = self.world.now + max(wait_ms / 1000, 0.25) if wait_ms is not None and wait_ms < 2000 else None
        self.due = self.witness_at or self.due
        return needs_entry

    def take_stops(self):
        now, idle_for = self.world.now, 0
        if self.idle_since:
            [(idle_ms,)] = self.call("idle")
            idle_for = min(now - self.idle_since, float("inf") if idle_ms is None else idle_ms / 1000)
        self.idle_since = None
        for subject, grace_ms, _ in () if self.is_quiet and not self.stops else self.call("stop", bool(self.stops), f"{idle_for:.3f} s"):
            if grace_ms is None:
                self.idle_since = now - idle_for
            else:
                self.stops.append((now, subject, grace_ms / 1000))


class World:
    def __init__(self, options, seed):
        self.db, self.chance = database_with(options), random.Random(seed)
        self.db.clear()
        self.now = self.started = self.poll_at = START
        self.clock_error = 0
        self.hosts, self.sessions, self.real_sessions, self.terminated = [], [], [], []
        self.pids = itertools.count(10**8)  # no real process has one of these
        self.refusal, self.is_pooler_down = None, False
        self.is_supervised = True
        self.has_stops = "--max-runtime" in options or "--restart-stalled" in options
        self.requeued = {}  # the time of each job's last transition
        self.has_news, self.on_news = False, lambda: None

    def end(self):
        for session in self.real_sessions:
            session.connection.close()

    # The server

    def server_time(self):
        return self.now + self.clock_error

    def real_session(self, **options):
        self.real_sessions.append(Session(self.db.dsn, **options))
        return self.real_sessions[-1]

    def obstacle(self, route):
        """Why no new connection can be opened."""
        return self.refusal or ("connection" if len(self.sessions) >= SLOTS or route == "pooler" and self.is_pooler_down else None)

    def connect(self, name, locks=False):
        self.sessions.append({"pid": next(self.pids), "name": name, "opened": self.server_time(), "used": self.server_time(), "locks": locks})
        return self.sessions[-1]

    def fill(self, leave=0):
        """Other clients take the free connections."""
        return [self.connect("other") for _ in range(SLOTS - leave - len(self.sessions))]

    def close(self, sessions):
        self.sessions = [each for each in self.sessions if each not in sessions]
        for host in self.hosts:
            host.worker_sessions = [each for each in host.worker_sessions if each in self.sessions]
            if host.session and host.session not in self.sessions:
                host.abandon_session()

    def restart(self):
        self.started = self.server_time()
        self.close(self.sessions)

    def rows(self, statement, *values, session=None, through=None):
        self.now += 0.001
        if session:
            session["used"] = self.server_time()
        rows = (through or self.db).rows("SET sim.now = %s; SET sim.started = %s; SET sim.pid = %s; SET sim.sessions = %s;" + statement,
                                         self.server_time(), self.started, session["pid"] if session else 0, json.dumps(self.sessions), *values)
        while self.db.connection.notifies:
            notice = self.db.connection.notifies.pop()
            if notice.channel == "terminated":
                self.terminated += [each for each in self.sessions if each["pid"] == int(notice.payload)]
                self.close(self.terminated)
            else:
                self.has_news = True
        return rows

    @contextlib.contextmanager
    def transaction(self, statement, *values):
        """Another session has made this statement, and commits afterwards. Yields that session."""
        session = self.real_session()
        session.rows("BEGIN")
        self.rows(statement, *values, through=session)
        try:
            yield session
        finally:
            session.rows("COMMIT")

    # Jobs

    def add(self, job):
        self.rows("INSERT INTO jobs (id) VALUES (%s) ON CONFLICT DO NOTHING", job)

    def status(self, job):
        return self.rows("SELECT status FROM jobs WHERE id = %s", job)[0][0]

    def deaths(self, job):
        return self.rows(f"SELECT coalesce(max(deaths), 0) FROM {HOME}_deaths WHERE job_id = %s", str(job))[0][0]

    def listed(self):
        return {job["id"]: job for (job,) in self.rows("EXECUTE listed")}

    def state(self, job):
        return self.listed()[job]["incarnation_state"]

    # The supervisor

    def transition(self, job, **evidence):
        [(is_done,)] = self.rows(f"SELECT {HOME}_requeue(%s, %s, %s, 'not_running', %s)",
                                 str(job["id"]), str(job["run_id"]), job["lost_at"], json.dumps(evidence))
        if is_done:
            self.requeued[job["id"]] = self.now
        return is_done

    def recover(self):
        for job in self.listed().values():
            if job["incarnation_state"] in ("exited", "expired", "presumed"):
                self.transition(job, ended=job["incarnation_state"], incarnation=job["incarnation"],
                                shutdown="shutdown" in (job["incarnation_silence"] or {}))

    def stop_call(self, action, job=None, **more):
        return self.rows(f"SELECT {HOME}_requeue_stop(%s)", json.dumps({**(job or {}), "action": action, **more}))[0][0]

    def supervise(self):
        if self.has_news:
            self.has_news = False
            self.recover()
        if self.has_stops and self.now >= self.poll_at:
            self.poll_at = self.now + 2
            for entry in self.stop_call("overdue")[:1]:
                self.stop_call("automatic", entry)

    # Time

    def wait(self, seconds, until=lambda: False):
        """Returns the time that has passed."""
        began = self.now
        while self.now < began + seconds and not until():
            self.now += STEP
            for host in self.hosts:
                host.step()
                if self.has_news:
                    self.on_news()
            if self.is_supervised:
                self.supervise()
        return self.now - began

    def skip(self, seconds):
        """Time passes, and nothing runs."""
        self.now += seconds

    def start(self, habit="polls", patience=None, **options):
        """A host that has registered, and whose worker has connected."""
        host = Host(self, habit, patience=patience, **options)
        self.wait(5, lambda: host.worker_sessions)
        return host
