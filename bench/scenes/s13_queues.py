"""S13: a worker of a real queue is killed; how long until its jobs run again, and how much of that is ours.

Killed at the start of its jobs, and in the middle of long ones. The rest is the queue's own
delay before it starts again what was given back. --extra alone measures a queue without ql3 in place of this: a quarter of an hour.
"""
import concurrent.futures
import os
import sys
import time

from figures import Figure, several

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../test/queues"))
from workplace import LEFT, Workplace, worker_of  # noqa: E402

TITLE = "a real queue's worker is killed: seconds until its jobs run again"
DIES, LIVES = ("a1", "a2", "a3"), ("b1", "b2", "b3")
ALONE = "pg_boss"  # 15 minutes; Procrastinate never comes back, the others after hours


def until(condition, what, limit=300):
    end = time.monotonic() + limit
    while not condition():
        if time.monotonic() > end:
            raise TimeoutError(f"waited {limit} s for {what}")
        time.sleep(0.05)


def killed(scene, queue, number, how):
    """(seconds until all ran again, ql3's own part, living jobs that were started twice, jobs that ql3 requeued)"""
    with scene.database(f"_{queue}_{how}_{number}") as db, \
         Workplace(queue, {**db.server.address, "dbname": db.name}, until) as place:
        place.add(*DIES)
        if how != "alone":
            place.supervise()
        dies = place.work(len(DIES), *DIES)
        place.add(*LIVES)
        lives = place.work(len(DIES + 2 * LIVES), *LIVES)  # alone, a queue may start them twice
        if how == "middle":
            place.checked(after="20 s")
        at = place.kill(dies)
        place.begun(lives, DIES, limit=1800)
        again, own = place.waited(at, DIES)
        place.finish()
        # A queue also restarts a job whose handler failed, so ql3's own requeues are counted separately.
        requeued = place.ask("SELECT count(*) FROM ql3.history WHERE verdict = 'not_running'")[0][0]
        return again, own, len([job for job, _ in place.tries() if job in LIVES]) - len(LIVES), requeued


def run(scene):
    queues = [queue for queue in LEFT if worker_of(queue)]
    for queue in LEFT:
        if queue not in queues:
            scene.note(f"{queue} is missing: its registry could not be reached")
    queues = queues[:scene.size(1, 4, 4)]
    if "alone" in scene.extra:
        scene.add(Figure(f"{ALONE} without ql3: until all run again", killed(scene, ALONE, 0, "alone")[0], "s"))
        return
    rounds, at_once = scene.size(1, 3, 10), scene.size(4, 4, 8)
    with concurrent.futures.ThreadPoolExecutor(at_once) as pool:
        runs = {(queue, how): [pool.submit(killed, scene, queue, n, how) for n in range(rounds)]
                for how in scene.size(("start",), ("start", "middle"), ("start", "middle")) for queue in queues}
        for (queue, how), those in runs.items():
            again, own, twice, requeued = zip(*(each.result() for each in those))
            name = f"{queue}, killed {'at the start' if how == 'start' else 'in the middle'}"
            scene.add(several(f"{name}: until all run again", again, "s"))
            scene.add(several(f"{name}: until all are requeued", own, "s", ("<=", 2)))
            scene.check(not any(twice), f"{name}: no live job was started twice", twice)
            scene.check(set(requeued) == {len(DIES)}, f"{name}: ql3 requeued only the killed worker's jobs", requeued)
