"""Exits and leases: when an incarnation is evidence of a death, and for which attempts."""

import contextlib
import json

import psycopg2.errors
from database import HOME
from simulation import LEASE, case


def frozen_victim(world, **options):
    victim = world.start(freezes=True, **options).take(1)
    world.start(freezes=True)
    world.wait(2 * LEASE)
    victim.pause()
    return victim


@case()
def lease_expires(world):
    victim = frozen_victim(world)
    world.wait(2 * LEASE, lambda: world.requeued)
    assert 1.5 * LEASE <= world.requeued.get(1, 0) - victim.reported_at <= 1.5 * LEASE + 5, "the job is requeued after 1.5 leases"
    assert not victim.worker_sessions, "its session can no longer commit"
    victim.resume()
    world.wait(3)
    assert victim.is_killed, "an expired lease cannot be renewed"


@case(variants=[("gap",), ("restart",), ("failover behind a pooler",)])
def outage_expires_nothing(world, outage):
    victim = frozen_victim(world)
    world.wait(LEASE)
    if outage == "gap":
        world.skip(LEASE / 2)
    elif outage == "restart":
        world.restart()
    else:
        world.started = world.now  # the wrappers keep their connections
    world.wait(1.4 * LEASE)
    assert victim.column("ended_at IS NULL"), "the time starts again"


@case()
def no_freeze_never_expires(world):
    victim = world.start().take(1)
    world.start(freezes=True)
    assert world.state(1) == "running", "a wrapper that renews is alive"
    victim.vanish()
    world.wait(3 * LEASE)
    assert not world.requeued and world.state(1) == "lapsed", "a silent one is in doubt"


@case()
def exit_concerns_only_its_own_jobs(world):
    victim, _ = world.start().take(1), world.start().take(2)
    victim.exit()
    world.wait(5)
    assert (world.status(1), world.status(2)) == ("queued", "running"), "only the dead worker's job is requeued"


@case(variants=[("direct",), ("pooler",)])
def exit_waits_for_an_open_transaction(world, route):
    victim = world.start("locks", route=route).take(1)
    world.start()
    victim.exit(closes_sessions=False)
    world.wait(10)
    world.recover()
    assert not world.requeued and not world.terminated, "a commit may be on its way"
    world.close(victim.worker_sessions)
    world.wait(3)
    assert world.requeued, "the job is requeued once the session has ended"


@case(variants=[("before",), ("after",)])
def pooled_transaction_outlasts_the_exit(world, began):
    victim = world.start("locks", route="pooler").take(1)
    world.start()
    [session] = victim.worker_sessions
    session["name"] += " - 10.0.0.7:40312"
    session["used"] += 60 * (began == "after")
    victim.exit(closes_sessions=False)
    world.wait(5)
    is_ended = began == "before"
    assert (bool(world.terminated), bool(world.requeued)) == (is_ended, is_ended), "only a transaction from before the exit is the worker's"


@case()
def renewal_survives_a_crash(world):
    host = world.start(freezes=True)
    with world.transaction(f"SET LOCAL synchronous_commit = off; SELECT {HOME}_incarnation_renew(%s, true)", host.tag) as session:
        assert session.rows("SHOW synchronous_commit") == [("local",)], "its commit is synchronous"


@case()
def renewal_without_a_row(world):
    host = world.start(freezes=True)
    world.rows(f"DELETE FROM {HOME}_incarnations")
    assert host.call("renew", True) == [("missing",)], "the wrapper is not told that it has a lease"


@case()
def worker_outlives_a_normal_exit(world):
    victim = world.start("sleeps").take(2).finish(2).take(1)
    world.start()
    victim.exit(0, closes_sessions=False)
    world.wait(10)
    assert not world.requeued and not world.terminated, "a worker that was started in the background keeps its job and its session"


@case()
def pooler_passes_the_tag_on(world):
    victim = frozen_victim(world)
    [session] = victim.worker_sessions
    for _ in range(2 * LEASE):
        session["used"] = world.server_time()
        world.wait(1)
    assert world.requeued and not world.terminated, "a session that another client uses is not terminated"


@case()
def job_is_taken_after_the_exit(world):
    victim = world.start().take(2).finish(2)
    victim.exit()
    victim.take(1)
    world.wait(3)
    assert not world.requeued, "the exit says nothing about it"


@case()
def verdict_is_about_one_attempt(world):
    world.is_supervised = False
    world.start().take(1).exit()
    job = world.listed()[1]
    assert not world.transition({**job, "run_id": job["run_id"] + 1}, ended="exited"), "another run is not requeued"
    assert not world.transition({**job, "lost_at": "2020-01-01"}, ended="exited"), "nor one with another start"
    assert world.transition(job, ended="exited"), "the attempt itself is"
    world.start().take(1)
    assert not world.transition(job, ended="exited"), "the verdict does not apply twice"
    assert not world.transition(world.listed()[1], ended="exited"), "an exit that the database does not know is no evidence"


@case()
def second_holder_is_alive(world):
    taker, other = world.start().take(1), world.start()
    other.write("UPDATE jobs SET attempts = attempts + 1")
    other.pause()
    taker.exit()
    for seconds in (1, 2 * LEASE):
        world.wait(seconds)
        world.recover()
        assert not world.requeued, "the job stays while a worker that may have taken it over is not known to be dead"
    other.exit()
    world.wait(1)
    assert world.requeued, "it is requeued when both have ended"


@case(variants=[("origin",), ("replica",)])
def unwrapped_process_takes_over(world, replication_role):
    taker = world.start().take(1)
    world.rows(f"SET session_replication_role = {replication_role}; UPDATE jobs SET attempts = attempts + 1", through=world.real_session())
    taker.exit()
    world.wait(1)
    assert not world.requeued, "the taker's exit is no evidence, whether or not the trigger saw the write"


@case()
def operator_requeues_an_edited_job(world):
    world.start().take(1)
    world.rows("UPDATE jobs SET attempts = attempts + 1", through=world.real_session())
    with contextlib.suppress(psycopg2.errors.ObjectNotInPrerequisiteState):
        world.transition(world.listed()[1], forced=False)
    assert world.status(1) == "running", "a live worker's job needs --force"


@case()
def taker_hands_its_jobs_on(world):
    taker = world.start().take(1).take(2)
    world.rows("UPDATE jobs SET status = 'done' WHERE id = 2", through=world.real_session())
    taker.exit()
    world.wait(1)
    assert not world.requeued, "a dispatcher's exit is no evidence"


@case()
def pruning_keeps_needed_rows(world):
    world.is_supervised = False
    busy, idle = world.start().take(1), world.start()
    second_holder = world.start()
    second_holder.write("UPDATE jobs SET attempts = attempts + 1")
    sole_holder = world.start().take(2)
    for host in (second_holder, sole_holder, busy, idle):
        host.exit()
    world.skip(3 * 3600)
    world.rows(f"SELECT {HOME}_incarnation_prune()")
    assert world.state(1) == world.state(2) == "exited" and not idle.column("id"), "only the exit that no job names is deleted"


@case(variants=[("children", True, [], json.dumps([{"is_session": True, "pid": 0, "age": 0}])),
                ("candidates", json.dumps([[60_000, 0, 0, True]]))])
def pruning_keeps_needed_reports(world, report, *arguments):
    busy, idle = world.start().take(1), world.start()
    for host in (busy, idle):
        host.call(report, *arguments)
    world.skip(4 * 3600)
    world.wait(5)
    world.rows(f"SELECT {HOME}_incarnation_prune()")
    kept = world.rows(f"SELECT count(*) FROM (SELECT FROM {HOME}_child_exits UNION ALL SELECT FROM {HOME}_lost_candidates) AS kept")
    assert (world.state(1), kept) == ("child_missing", [(1,)]), "only the report that concerns no job is deleted"
