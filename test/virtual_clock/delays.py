"""The spread of --table before a job's last attempt, and the loops that no delay slows down."""

import json

from database import HOME
from simulation import case
from wrappers import ALONE, start

LIMIT = ("--max-deaths", "3")
JOBS = (1, 2, 3, 4)
OFFSETS = [0, 74, 28, 102]


def take_all(host):
    for job in JOBS:
        host.world.add(job)
    host.write("UPDATE jobs SET status = 'running', worker = %s, started = now(), attempts = attempts + 1", host.tag)
    return host


def second_worker(world, runs_for):
    take_all(world.start()).exit()
    world.recover()
    host = take_all(world.start())
    world.skip(runs_for)
    host.renew()
    return host


def delays(world):
    due = dict(world.rows(f"SELECT id::integer, round(date_part('epoch', due_at - now())) FROM {HOME}_delayed_jobs()"))
    assert sorted([*due, *world.listed()]) == list(JOBS), "each job is either delayed or listed"
    return [due.get(job, 0) for job in JOBS]


def check_spread(world):
    host = second_worker(world, 600)
    assert not any(delays(world)), "a live worker's jobs are not delayed"
    host.exit()
    assert delays(world) == OFFSETS, "the offsets count from the death"
    for seconds, back in (27, [1]), (2, [1, 3]), (46, [1, 2, 3]), (28, [1, 2, 3, 4]):
        world.skip(seconds)
        world.recover()
        assert [job for job in JOBS if world.status(job) == "queued"] == back, "each job returns at its time, and waits for no other"
    take_all(world.start()).exit()
    assert max(delays(world)) <= 20, "the last death has no spread"


@case(*LIMIT)
def long_jobs_are_spread(world):
    check_spread(world)


@case(*LIMIT, "--worker", "worker", "--started", "started")
def named_jobs_are_spread(world):
    check_spread(world)


@case(*LIMIT)
def spread_follows_the_crash_delay(world):
    second_worker(world, 0).exit()
    assert delays(world) == [10 + each for each in OFFSETS], "the offset is added to the delay"


@case(*LIMIT, "--pid", "attempts")
def spread_counts_from_a_childs_end(world):
    pool = second_worker(world, 600)
    pool.call("children", True, [7], json.dumps([{"is_session": False, "pid": 2, "age": 0}]))
    world.skip(20)
    pool.renew()
    assert delays(world) == [0, 54, 8, 82], "the pool's renewals do not move the times"


@case(*LIMIT, variants=(("deploy",), ("stop",), ("retake",)))
def end_without_a_spread(world, event):
    host = second_worker(world, 600)
    if event == "deploy":
        host.call("shutdown", "125 s")
    elif event == "stop":
        world.stop_call("request", world.listed()[1])
        world.rows(f"UPDATE {HOME}_stops SET accepted_at = now()")
    else:
        host.exit()
        world.is_supervised = False
        host = take_all(world.start())
    host.exit()
    assert not any(delays(world)), "no job is delayed"


@case(*LIMIT, *ALONE)
def wrappers_follow_the_spread(world):
    start(world)
    for _ in range(2):
        take_all(start(world)).exit()
    assert 112 < world.wait(140, lambda: world.status(4) == "queued") < 118, "the last job returns soon after its time"


@case(variants=(("crashes", [("1", 3)]), ("deploys", []), ("edits", [])))
def job_is_taken_back(world, event, reported):
    world.is_supervised = False
    host = world.start().take(1)
    for nth in range(3):
        assert not world.rows(f"SELECT {HOME}_retaken_jobs()"), "two lost takers are no loop"
        if event == "deploys":
            host.call("shutdown", "125 s")
            host.vanish()
            world.skip(600)
        else:
            host.exit()
        host = world.start()
        host.write(f"UPDATE jobs SET {'note' if event == 'edits' else 'attempts'} = {nth + 2}")
    world.skip(3 * 3600)
    world.rows(f"SELECT {HOME}_incarnation_prune()")
    assert world.rows(f"SELECT * FROM {HOME}_retaken_jobs()") == reported, "only crashed takers count, also hours later"
