"""--presume-dead: which deaths are recovered and when, and which disturbances cost nothing."""

import functools
from concurrent.futures import ThreadPoolExecutor

from database import HOME
from simulation import Host, T, case
from tap import until


class Cast:
    """A victim with job 1. Other workers run before the event if there are `several`. Otherwise the only other one is a successor."""

    def __init__(self, world, several, habit="polls", peer=None, has_job=True, **options):
        self.world, self.peer = world, peer or {}
        self.victim = Host(world, habit, **options)
        self.peers = [Host(world, **self.peer) for _ in range(2 * several)]
        world.wait(3)
        if has_job:
            self.victim.take(1)
        world.wait(3)

    def ensure_peer(self):
        self.peers = self.peers or [Host(self.world, **self.peer)]

    def with_witness(self):
        self.ensure_peer()
        self.world.wait(8)
        return self

    def expect_unharmed(self, after, may_lose_wrapper_session=False):
        """Ends every disturbance after that time."""
        world, victim = self.world, self.victim
        self.ensure_peer()
        world.wait(after)
        world.refusal = victim.refusal = None
        world.close([each for each in world.sessions if each["name"] == "other"])
        victim.resume()
        world.wait(5)
        assert not world.requeued and not victim.is_killed, "the worker keeps its job"
        assert {each["name"] for each in world.terminated} <= ({"ql3 run"} if may_lose_wrapper_session else set()), "and its sessions"
        assert victim.column("presumed_at IS NULL"), "no presumption stands"

    def expect_rerun(self, rule, within=None):
        """The default bounds are those that ql3 doctor promises."""
        earliest, latest = within or ((7, 13) if rule == "closed" else (T - 2.5, T + 5))
        self.ensure_peer()
        took = self.world.wait(latest + 1, lambda: self.world.requeued)
        assert earliest <= took <= latest, f"the job is requeued after {earliest} to {latest} s, not {took:.1f} s"
        assert self.victim.column("presumed_by") == rule, f"by the rule {rule}"


def row(play):
    """Runs with one worker and with several."""
    @functools.wraps(play)
    def with_cast(world, workers):
        play(world, functools.partial(Cast, world, workers == "several workers"))
    return case(variants=[("one worker",), ("several workers",)])(with_cast)


# Deaths

@row
def container_killed(_, cast):
    scene = cast()
    scene.victim.vanish()
    scene.expect_rerun("closed")


@case()
def closed_for_seven_seconds(world):
    """The test connections for another silent wrapper have already proved the way in."""
    other = Host(world)
    scene = Cast(world, several=True)
    other.pause()
    world.wait(T - 4)
    scene.victim.vanish()
    scene.expect_rerun("closed")


@row
def container_killed_behind_pooler(_, cast):
    scene = cast(route="pooler", peer={"route": "pooler"})
    scene.victim.vanish()
    scene.expect_rerun("silent")


@row
def container_killed_under_a_long_time(_, cast):
    scene = cast(patience=200)
    scene.victim.vanish()
    scene.expect_rerun("closed", (20, 26))


@row
def container_killed_during_outage(world, cast):
    scene = cast()
    scene.victim.vanish()
    world.skip(60)
    world.restart()
    scene.expect_rerun("silent")


@row
def long_pause(world, cast):
    scene = cast()
    scene.victim.pause()
    scene.expect_rerun("silent")
    scene.victim.resume()
    world.wait(3)
    assert scene.victim.is_killed, "the wrapper kills its worker"


@row
def host_lost_with_lock(world, cast):
    scene = cast("locks", peer={"habit": "locks"})
    scene.victim.pause()
    scene.expect_rerun("silent")
    world.wait(3)
    assert [each["name"] for each in world.terminated] == [scene.victim.tag], "its transaction is terminated, and no other"


@row
def host_lost_in_a_statement(_, cast):
    scene = cast("locks")
    scene.victim.worker_sessions[0]["waits"] = True
    scene.victim.pause()
    scene.expect_rerun("silent")


@case()
def host_lost_with_a_session_that_no_witness_may_end(world):
    scene = Cast(world, several=True, habit="locks")
    scene.victim.worker_sessions[0]["is_protected"] = True
    scene.victim.pause()
    scene.expect_rerun("silent")
    world.wait(5)
    assert not world.terminated and not any(peer.witness_at for peer in scene.peers), "the witnesses go on, and do not hurry"


def recover_despite(world, scene, disturbance, every):
    scene.victim.pause()
    scene.ensure_peer()
    end = world.now + T + 10
    while world.now < end and not world.requeued:
        world.wait(every, lambda: world.requeued)
        disturbance()
    assert world.requeued.get(1, end) < end, "the job is requeued in time"


@row
def host_lost_and_workers_recycled(world, cast):
    def recycle():
        for peer in scene.peers:
            if peer.session:
                peer.exit(0)
        scene.peers = [Host(world) for _ in scene.peers]
    scene = cast()
    recover_despite(world, scene, recycle, every=8)


@row
def host_lost_and_sessions_reaped(world, cast):
    recover_despite(world, cast(), lambda: world.close(world.sessions), every=15)


@row
def host_lost_and_a_wrapper_stalls(world, cast):
    def stall():
        stalling.pause()
        world.wait(5)
        stalling.resume()
    stalling = Host(world)
    recover_despite(world, cast(), stall, every=0.5)


@row
def host_lost_and_a_witness_cannot_log_in(world, cast):
    stale = world.start(patience=T)
    stale.refuse("login")
    scene = cast()
    scene.victim.pause()
    scene.expect_rerun("silent", (T - 2.5, T + 10))


# Disturbances that must cost nothing

@row
def short_pause(_, cast):
    scene = cast()
    scene.victim.pause()
    scene.expect_unharmed(T - 3)


@row
def pause_with_lock_and_no_supervisor(world, cast):
    world.is_supervised = False
    scene = cast("locks")
    scene.victim.pause()
    scene.expect_unharmed(45)


@row
def idle_worker_cut_off(_, cast):
    scene = cast(has_job=False)
    scene.victim.pause()
    scene.expect_unharmed(45)


@row
def password_rotated(_, cast):
    scene = cast()
    scene.victim.refuse("login")
    scene.victim.lose_sessions(of_worker=False)
    scene.expect_unharmed(45)


def go_on_without_wrapper(world, scene, seconds):
    """The worker then begins a long job, in which it sends no statement."""
    scene.victim.refuse("login")
    scene.victim.lose_sessions(of_worker=False)
    world.wait(seconds)
    scene.victim.habit = "sleeps"


@row
def long_job_without_wrapper(world, cast):
    scene = cast().with_witness()
    go_on_without_wrapper(world, scene, 12)
    world.wait(3 * T)
    scene.expect_unharmed(1)
    scene.victim.habit = "polls"
    go_on_without_wrapper(world, scene, 14)
    assert world.listed()[1]["incarnation_silence"]["reason"] == "worker_connected", "the source says why the job waits"


@row
def long_job_beside_an_older_session(world, cast):
    scene = cast(pool=2).with_witness()
    go_on_without_wrapper(world, scene, 14)
    scene.victim.pool = 1
    world.close(scene.victim.worker_sessions[:1])
    scene.expect_unharmed(3 * T)


@row
def only_the_worker_returns_after_a_restart(world, cast):
    scene = cast("sleeps").with_witness()
    scene.victim.refuse("login")
    world.restart()
    scene.victim.worker_sessions = [world.connect(scene.victim.tag)]
    scene.expect_unharmed(3 * T)


@row
def host_lost_with_the_primary(world, cast):
    """Its worker has also read from the standby, which keeps that session through its promotion."""
    scene = cast().with_witness()
    scene.victim.pause()
    world.started -= 3600
    world.close([each for each in world.sessions if each not in scene.victim.worker_sessions])
    scene.expect_rerun("silent")


@row
def container_killed_while_its_wrapper_is_locked_out(world, cast):
    scene = cast(route="proxy").with_witness()
    go_on_without_wrapper(world, scene, 12)
    world.wait(2 * T)
    scene.victim.vanish()
    scene.expect_rerun("silent")


@row
def host_lost_soon_after_its_wrapper(world, cast):
    scene = cast().with_witness()
    go_on_without_wrapper(world, scene, 7)
    scene.victim.pause()
    scene.expect_rerun("silent")


@row
def wrapper_keeps_its_session(world, cast):
    scene = cast()
    scene.victim.pause()
    world.close(scene.victim.worker_sessions)
    scene.expect_unharmed(20)


@row
def outage(world, cast):
    scene = cast("sleeps")
    scene.victim.refuse()
    world.skip(60)
    world.restart()
    scene.expect_unharmed(20)


@row
def outage_during_a_silence(world, cast):
    scene = cast().with_witness()
    scene.victim.pause()
    world.wait(10)
    world.skip(60)
    scene.expect_unharmed(12)


@row
def restart_during_a_silence(world, cast):
    scene = cast().with_witness()
    scene.victim.pause()
    world.wait(20)
    world.skip(6)
    world.restart()
    scene.expect_unharmed(20)


@row
def clock_steps(world, cast):
    scene = cast("sleeps").with_witness()
    for world.clock_error in (4 * 3600, 2 * 3600):
        scene.victim.pause()
        scene.expect_unharmed(12)
    scene.victim.vanish()
    scene.expect_rerun("closed")


@row
def slow_return_after_restart(world, cast):
    scene = cast()
    scene.victim.refuse()
    world.restart()
    scene.expect_unharmed(20)


@row
def slow_return_after_shared_break(world, cast):
    scene = cast().with_witness()
    scene.victim.refuse()
    world.close(world.sessions)
    scene.expect_unharmed(20)


@row
def slow_return_after_a_break_that_spares_the_witness(world, cast):
    neighbor = Host(world)
    scene = cast().with_witness()
    scene.victim.refuse()
    for host in (scene.victim, neighbor):
        host.lose_sessions()
    scene.expect_unharmed(20)


@row
def others_are_still_returning(world, cast):
    stragglers = [Host(world), Host(world)]
    scene = cast()
    for host in (scene.victim, *stragglers):
        host.refuse()
    world.restart()
    scene.ensure_peer()
    for host in stragglers:
        world.wait(T * 0.6)
        host.refuse(None)
    scene.expect_unharmed(T * 0.6)


def cut_off(scene, seconds):
    scene.victim.refuse()
    scene.victim.lose_sessions()
    scene.expect_unharmed(seconds)


@row
def proxy_down(_, cast):
    cut_off(cast(route="proxy"), 20)


@row
def pooler_down(_, cast):
    cut_off(cast(route="pooler"), 45)


@row
def reset_under_a_long_time(_, cast):
    cut_off(cast(patience=600), 14)


@row
def other_modes_are_never_presumed(_, cast):
    cut_off(cast(patience=None), 45)


@case()
def witness_was_held_up(world):
    def take_turn():
        before = scene.victim.column("presumed_at")
        stale.call("turn", True)
        assert scene.victim.column("presumed_at") == before, "a turn that comes long after its renewal presumes nothing"
        return Host.take_turn(peer)
    stale = Host(world)
    scene = Cast(world, several=False).with_witness()
    [peer] = scene.peers
    peer.take_turn = take_turn
    scene.victim.pause()
    world.wait(T - 10)
    stale.pause()
    scene.expect_rerun("silent", (7, 15))


# Full servers

@row
def pooled_witness_at_connection_limit(world, cast):
    """Its test connections succeed, because the pooler needs no new session for them."""
    scene = cast(peer={"route": "pooler"}).with_witness()
    for peer in scene.peers:
        peer.obstacle = lambda: None
    scene.victim.lose_sessions()
    world.fill()
    scene.expect_unharmed(45)


@row
def reserved_slots(world, cast):
    scene = cast("sleeps").with_witness()
    scene.victim.lose_sessions(of_worker=False)
    world.refusal = "connection"
    scene.expect_unharmed(45)


@row
def slow_return_after_a_full_server(world, cast):
    scene = cast("sleeps").with_witness()
    scene.victim.lose_sessions(of_worker=False)
    world.refusal = "connection"
    world.wait(45)
    world.refusal = None
    scene.victim.refuse()
    scene.expect_unharmed(T / 2)


@case()
def server_accepts_connections_by_chance(world):
    scene = Cast(world, several=True, habit="sleeps")
    scene.victim.refuse()
    scene.victim.lose_sessions(of_worker=False)
    world.refusal = "connection"
    world.wait(T, lambda: any(peer.failed_test for peer in scene.peers))
    world.refusal = None
    scene.expect_unharmed(T - 5)


@row
def login_allowed_before_the_retry(world, cast):
    scene = cast("sleeps").with_witness()
    scene.victim.lose_sessions()
    scene.victim.refuse()
    world.refusal = "login"
    world.wait(15)
    world.refusal = None
    world.wait(10, lambda: world.rows(f"SELECT 1 FROM {HOME}_witness_turns WHERE last_entry IS NOT NULL"))
    scene.expect_unharmed(2.5)


def lose_host_and_replace_it(world, scene, free):
    world.fill(leave=free)
    scene.victim.pause()
    scene.peers.append(Host(world, pool=3))


@row
def replacement_takes_the_free_slots(world, cast):
    scene = cast(route="proxy", pool=3)
    lose_host_and_replace_it(world, scene, free=4)
    scene.expect_rerun("silent", (T, 2 * T + 10))
    assert [each["name"] for each in world.terminated] == ["ql3 run"], "only the wrapper's session is terminated"


@row
def replacement_wants_more_than_the_free_slots(world, cast):
    scene = cast(route="proxy", pool=3)
    lose_host_and_replace_it(world, scene, free=1)
    world.wait(3 * T)
    assert [each["name"] for each in world.terminated] == ["ql3 run"], "a worker's sessions are never terminated"
    assert world.listed()[1]["incarnation_silence"]["refused"], "the source says why the job waits"
    world.close(scene.victim.worker_sessions)
    scene.expect_rerun("silent", (T - 2.5, T + 10))


@row
def short_pause_on_a_full_server(world, cast):
    scene = cast(pool=3)
    lose_host_and_replace_it(world, scene, free=1)
    scene.expect_unharmed(T - 3)


@row
def live_wrapper_is_locked_out(world, cast):
    scene = cast("sleeps").with_witness()
    scene.victim.lose_sessions(of_worker=False)
    world.fill()
    scene.expect_unharmed(3 * T)


@row
def live_wrapper_is_locked_out_by_its_old_session(world, cast):
    scene = cast("sleeps").with_witness()
    world.fill()
    scene.victim.abandon_session()
    world.wait(T + 10)
    assert scene.victim.session, "it gets the slot of its old session"
    scene.expect_unharmed(T, may_lose_wrapper_session=True)


@row
def live_wrapper_loses_every_freed_slot(world, cast):
    scene = cast("sleeps").with_witness()
    world.refusal = "connection"
    scene.victim.abandon_session()
    for _ in range(3 * T):
        world.fill()
        world.wait(1)
    assert not world.requeued and scene.victim.column("presumed_at IS NULL"), "it is not presumed dead"


# After a presumption

def presumed(world, scene):
    world.is_supervised = False
    scene.victim.vanish()
    scene.ensure_peer()
    world.wait(15)
    assert world.state(1) == "presumed", "the worker is presumed dead"
    return scene.victim


@row
def worker_returns_before_wrapper(world, cast):
    presumed(world, cast()).take(2)
    assert (world.state(1), world.state(2)) == ("presumed", "lapsed"), "a presumption covers only earlier jobs"


@row
def verdict_arrives_after_the_return(world, cast):
    victim = presumed(world, cast())
    job = world.listed()[1]
    victim.resume()
    world.wait(3)
    assert not world.transition(job, ended="presumed"), "the late verdict changes nothing"


@case()
def renewal_commits_during_the_verdict(world):
    victim = presumed(world, Cast(world, several=True))
    job = world.listed()[1]
    renewal = f"SELECT {HOME}_incarnation_attend(%s, false, '{T} s', true, true, true)"
    with ThreadPoolExecutor() as pool, world.transaction(renewal, victim.tag) as session:
        verdict = pool.submit(world.transition, job, ended="presumed")
        until(lambda: verdict.done() or session.rows("SELECT 1 FROM pg_locks WHERE NOT granted"), "the verdict's wait")
    assert not verdict.result() and world.status(1) == "running", "the wrapper was told that it may go on, so its job stays"


@case()
def wrapper_returns_during_a_turn(world):
    scene = Cast(world, several=True)
    victim = presumed(world, scene)
    victim.resume()
    world.wait(3)
    victim.call("doomed", [victim.worker_sessions[0]["pid"]])
    assert victim.column("open_sessions") is None, "its sessions are not noted for termination"


@row
def failover_voids_an_unused_presumption(world, cast):
    presumed(world, cast())
    world.restart()
    assert world.state(1) == "lapsed", "the renewal that revoked it may have been lost"
