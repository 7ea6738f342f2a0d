"""Fault injection with a real queue. In each round, one busy worker is killed and another is frozen.

Five rounds run at once on a shared fleet, so a round starts only one process. ROUNDS=100 plays more than ten rounds with
the newest release; each older release gets two. QL3_STRESS_SEED=N repeats a run's choices.
"""

import collections
import os
import random
import signal
import sys
import traceback
from functools import partial

import psycopg2

from tap import ROOT, Throwaway, done, note, ok, same, until

sys.path.insert(0, f"{ROOT}/test/queues")
from workplace import Workplace, worker_of  # noqa: E402

ROUNDS = int(os.environ.get("ROUNDS", "10"))
SEED = int(os.environ.get("QL3_STRESS_SEED", "20261130"))
AT_ONCE = 5


def play(place, fleet, numbers, chance):
    """Plays these rounds together. `fleet` maps workers to their slots. Returns how often each job must have started."""
    jobs = [f"{numbers[0]}.{n}" for n in range(sum(fleet.values()))]
    place.add(*jobs)
    workers = place.started(jobs)
    chosen = chance.sample(list(fleet), 2 * len(numbers))
    victims, frozen = chosen[::2], chosen[1::2]
    for worker in frozen:
        worker.send_signal(signal.SIGSTOP)
    if chance.random() < 0.5:
        place.checked()
    for worker in victims:
        place.kill(worker)
        slots = fleet.pop(worker)
        fleet[place.start(place.worker, "work", slots)] = slots
    lost = [job for job in jobs if workers[job] in {worker.pid for worker in victims}]
    place.started(lost, times=2)
    for worker in frozen:
        worker.send_signal(signal.SIGCONT)
    place.finish()
    place.ask("DELETE FROM gate")
    return collections.Counter(jobs + lost)


def campaign(place, release, count):
    chance = random.Random(SEED)
    place.add()
    place.supervise()
    sizes = [chance.randint(1, 3) for _ in range(2 * min(count, AT_ONCE))]
    fleet = {place.start(place.worker, "work", slots): slots for slots in sizes}
    wanted = collections.Counter()
    for first in range(0, count, AT_ONCE):
        numbers = range(count)[first:first + AT_ONCE]
        wanted += play(place, fleet, numbers, chance)
        same(collections.Counter(job for job, _ in place.tries()), wanted,
             f"{release}, rounds {first + 1} to {numbers[-1] + 1}: killed jobs started twice, all others once")
    # A wrongly requeued job could finish before a slot is free to start it again.
    lost = sum(wanted.values()) - len(wanted)
    same(place.ask("SELECT count(*) FROM ql3.history WHERE result = 'concluded'"), [(lost,)],
         f"{release}: exactly the {lost} killed jobs of {len(wanted)} were requeued")


def rounds(queue, older=()):
    """The whole test."""
    server = Throwaway(f"queue_{queue}", "max_connections=300", "fsync=off")
    address = {"host": server.host, "port": server.port, "user": "postgres"}
    admin = psycopg2.connect(**address, dbname="postgres")
    admin.autocommit = True
    note(f"seed {SEED}")
    for release in (queue, *older):
        if not worker_of(release):
            ok(True, f"{release} # SKIP not installed; run make tools")
            continue
        admin.cursor().execute(f"CREATE DATABASE {release}")
        with Workplace(queue, {**address, "dbname": release}, partial(until, pause=0.2), release) as place:
            try:
                campaign(place, release, ROUNDS if release == queue else 2)
            except Exception:  # pylint: disable=broad-except
                ok(False, release, traceback.format_exc() + place.said()[-3000:])
    done()
