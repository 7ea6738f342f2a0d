"""Fault injection with a real queue. In each round, one busy worker is killed and another is frozen.

Five rounds run at once on a shared fleet, so a round starts only one process. The newest release gets ten rounds with the recommended
setup, or as many as ROUNDS says. It gets two more under ql3 supervise without wrappers, and each older release two of both kinds.
QL3_SEED=N repeats a run's choices.
"""

import collections
import itertools
import os
import random
import signal
import sys
import traceback
from functools import partial

import psycopg2

from tap import ROOT, Throwaway, done, note, ok, same, until
from wrapped import PROGRAM, send, vanish

sys.path.insert(0, f"{ROOT}/test/queues")
from workplace import Workplace, worker_of  # noqa: E402

ROUNDS = int(os.environ.get("ROUNDS", "10"))
SEED = int(os.environ.get("QL3_SEED", "20261130"))
AT_ONCE = 5


class Supervised:
    """Workers without a wrapper, which ql3 supervise checks with a probe for processes."""
    name = "supervised"
    needs_check = True  # the number in a worker's name is a PID only once that process was seen

    def __init__(self, place):
        self.place = place

    def set_up(self):
        self.place.supervise()

    def start(self, slots):
        return self.place.start(self.place.worker, "work", slots)

    def pid(self, worker):
        return worker.pid

    def kill(self, worker, _):
        self.place.kill(worker)

    def await_check(self):
        self.place.checked()

    def requeues(self):
        return self.place.ask("SELECT count(*) FROM ql3.history WHERE result = 'concluded'")[0][0]


class Recommended(Supervised):
    """ql3 setup, and each worker under ql3 run --presume-dead."""
    name = "recommended"
    needs_check = False

    def set_up(self):
        self.place.ql3("setup", "--yes")

    def start(self, slots):
        place, address = self.place, self.place.environment
        url = f"postgres://{address['PGUSER']}@localhost:{address['PGPORT']}/{address['PGDATABASE']}?host={address['PGHOST']}"
        tagging = ["--tag-url", "BOSS_URL"] * (place.queue == "pg_boss")
        return place.spawn([PROGRAM, "run", "--presume-dead", "60s", *tagging, "--", place.worker, "work", str(slots)], address | {"BOSS_URL": url})

    def pid(self, worker):
        return worker.tree()[2]  # the wrapper has two processes

    def kill(self, worker, is_container):
        vanish(worker.tree() if is_container else [self.pid(worker)])
        worker.wait()

    def table(self, pattern):
        return self.place.ask("SELECT oid::regclass FROM pg_class WHERE relname LIKE %s", pattern)[0][0]

    def await_check(self):
        now = self.place.now()
        self.place.until(lambda: not self.place.ask(f"""SELECT FROM {self.table('ql3%_incarnations')}
                                                         WHERE ended_at IS NULL AND presumed_at IS NULL AND renewed_at <= %s""", now), "a report of each wrapper")

    def requeues(self):
        return self.place.ask(f"SELECT count(*) FROM {self.table('ql3_watch_history')}")[0][0]


def play(setup, fleet, numbers, chance):
    """Plays these rounds together. `fleet` maps workers to their slots. Returns how often each job must have started."""
    place = setup.place
    jobs = [f"{numbers[0]}.{n}" for n in range(sum(fleet.values()))]
    place.add(*jobs)
    workers = place.started(jobs)
    chosen = chance.sample(list(fleet), 2 * len(numbers))
    victims, frozen = chosen[::2], [setup.pid(worker) for worker in chosen[1::2]]
    lost = [job for job in jobs if workers[job] in {setup.pid(worker) for worker in victims}]
    send(frozen, signal.SIGSTOP)
    if chance.random() < 0.5 or setup.needs_check:
        setup.await_check()
    for worker in victims:
        setup.kill(worker, worker is victims[0])
        slots = fleet.pop(worker)
        fleet[setup.start(slots)] = slots
    place.started(lost, times=2)
    send(frozen, signal.SIGCONT)
    place.finish()
    place.ask("DELETE FROM gate")
    return collections.Counter(jobs + lost)


def campaign(setup, title, count):
    place, chance = setup.place, random.Random(SEED)
    place.add()
    setup.set_up()
    sizes = [chance.randint(1, 3) for _ in range(2 * min(count, AT_ONCE))]
    fleet = {setup.start(slots): slots for slots in sizes}
    wanted = collections.Counter()
    for first in range(0, count, AT_ONCE):
        numbers = range(count)[first:first + AT_ONCE]
        wanted += play(setup, fleet, numbers, chance)
        same(collections.Counter(job for job, _ in place.tries()), wanted,
             f"{title}, rounds {first + 1} to {numbers[-1] + 1}: killed jobs started twice, all others once")
    # A wrongly requeued job could finish before a slot is free to start it again.
    lost = sum(wanted.values()) - len(wanted)
    same(setup.requeues(), lost, f"{title}: exactly the {lost} killed jobs of {len(wanted)} were requeued")


def rounds(queue, older=()):
    """The whole test."""
    server = Throwaway(f"queue_{queue}", "max_connections=300", "fsync=off")
    address = {"host": server.host, "port": server.port, "user": "postgres"}
    admin = psycopg2.connect(**address, dbname="postgres")
    admin.autocommit = True
    note(f"seed {SEED}")
    for release, setup in itertools.product((queue, *older), (Recommended, Supervised)):
        title, database = f"{release}, {setup.name}", f"{release}_{setup.name}"
        if not worker_of(release):
            ok(True, f"{title} # SKIP not installed; run make tools")
            continue
        admin.cursor().execute(f"CREATE DATABASE {database}")
        with Workplace(queue, {**address, "dbname": database}, partial(until, pause=0.2), release) as place:
            try:
                campaign(setup(place), title, ROUNDS if (release, setup) == (queue, Recommended) else 2)
            except Exception:  # pylint: disable=broad-except
                ok(False, title, traceback.format_exc() + place.said()[-3000:])
    done()
