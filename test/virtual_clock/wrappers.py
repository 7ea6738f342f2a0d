"""Recovery without a watcher: when a death is due, and when a scheduled command stays for a presumption."""

import signal

import psycopg2
from database import HOME
from simulation import Host, case

ALONE = ("--no-watcher",)
STAY = 65


class Wrapper(Host):
    """Follows src/cli/run/recovery.cpp and last_duties.cpp. `checks` has the time of each of its checks."""

    def __init__(self, world, **options):
        super().__init__(world, **options)
        world.is_supervised = False
        self.checks, self.is_stuck = [], False

    def renew(self):
        super().renew()
        is_due = not (self.is_paused or self.is_quiet) and self.call("due", True) == [(True,)]
        if is_due and self.call("offer") == [(True,)] and not self.is_stuck:
            self.check()

    def check(self):
        self.checks.append(self.world.now)
        while self.call("recover")[0][0]["next"] == "more":
            pass

    def exit(self, status=signal.SIGKILL, closes_sessions=True):
        super().exit(status, closes_sessions)
        self.check()

    def awaits(self, latest):
        [(left,)] = self.call("awaited")
        return left is not None and self.world.now + left / 1000 + 1 <= latest


def start(world, patience=None, **options):
    wrapper = Wrapper(world, patience=patience, **options)
    world.wait(5, lambda: wrapper.worker_sessions)
    return wrapper


def run_briefly(world, patience):
    """A successful run that ends at once. Returns for how long its wrapper has stayed."""
    run = Wrapper(world, patience=patience, pool=0)
    run.renew()
    run.exit(0)
    latest = world.now + STAY
    if not run.awaits(latest):
        return 0
    witness = Wrapper(world, patience=patience, pool=0)
    witness.renew()
    seconds = world.wait(2 * STAY, lambda: not witness.awaits(latest))
    witness.exit(0)
    return seconds


def hold(world, job=""):
    world.rows("INSERT INTO ql3_watch_public.ql3_watch_holds VALUES ('jobs', %s, 'a test')", str(job))


@case(*ALONE)
def exit_is_recovered_by_its_own_wrapper(world):
    start(world).take(2)
    start(world).take(1).exit()
    assert (world.status(1), world.status(2)) == ("queued", "running"), "only the dead worker's job is requeued, at once"


@case(*ALONE)
def nothing_is_checked_while_nothing_is_due(world):
    wrapper = start(world).take(2)
    start(world).take(1).exit()
    world.wait(10)
    wrapper.checks.clear()
    world.wait(200)
    assert not wrapper.checks, "no check follows a closed death"


@case(*ALONE)
def delayed_job_stays_due(world):
    start(world)
    for _ in range(3):
        start(world).take(1).exit()
        seconds = world.wait(60, lambda: world.status(1) == "queued")
    assert 19 < seconds < 25, f"after its third death, another wrapper requeues the job in 20 s, not {seconds}"


@case(*ALONE, variants=(("",), (1,)))
def held_job_stays_due(world, held):
    wrapper = start(world)
    hold(world, held)
    start(world).take(1).take(2).exit()
    world.wait(300)
    assert (world.status(1), world.status(2)) == ("running", "queued" if held else "running"), "a pause holds all jobs, and a park one"
    assert sum(moment > world.now - 100 for moment in wrapper.checks) <= 10, "the checks slow down"
    world.rows("DELETE FROM ql3_watch_public.ql3_watch_holds")
    assert world.wait(60, lambda: world.status(1) == "queued") < 13, "the job is requeued once it is free"


@case(*ALONE)
def next_wrapper_recovers_what_is_left(world):
    hold(world)
    start(world).take(1).exit()
    world.rows("DELETE FROM ql3_watch_public.ql3_watch_holds")
    world.skip(86400)
    start(world)
    assert world.status(1) == "queued", "a death is still due a day later"


@case(*ALONE)
def check_leaves_a_silent_and_a_live_worker_alone(world):
    start(world).take(1).vanish()
    start(world).take(2)
    world.wait(120)
    start(world).take(3).exit()
    world.wait(30)
    assert [world.status(job) for job in (1, 2, 3)] == ["running", "running", "queued"], "only an exit is evidence"


@case(*ALONE)
def turn_passes_on(world):
    stuck = start(world)
    stuck.is_stuck = True
    Host.exit(start(world).take(1))
    world.wait(3, lambda: world.rows(f"SELECT turn_ends_at FROM {HOME}_recovery") != [(None,)])
    stuck.vanish()
    start(world)
    assert world.status(1) == "running", "only one wrapper has the turn"
    assert world.wait(60, lambda: world.status(1) == "queued") < 8, "another one gets it after 5 s"


@case(*ALONE, variants=(("SELECT FROM {}_recovery FOR UPDATE",), ("LOCK {}_recovery",)))
def turn_is_locked(world, lock):
    start(world).take(2)
    Host.exit(start(world).take(1))
    with world.transaction(lock.format(HOME)):
        world.wait(5)
    assert (world.status(1), world.state(2)) == ("running", "running"), "the wrapper gets no turn, and still renews"
    assert world.wait(60, lambda: world.status(1) == "queued") < 3, "it recovers the job afterwards"


@case(*ALONE, variants=(("SET TRANSACTION ISOLATION LEVEL REPEATABLE READ", "25000"), ("DELETE FROM ql3_watch_public.ql3_watch_sources", "55000")))
def check_is_refused(world, obstacle, sqlstate):
    """An old snapshot would hide a takeover, and without its row a kind could not be paused."""
    wrapper, refusal = start(world), None
    Host.exit(start(world).take(1))
    with world.transaction(obstacle) as session:
        try:
            world.rows(f"SELECT {HOME}_incarnation_recover(%s)", wrapper.tag, through=session)
        except psycopg2.Error as error:
            refusal = error.pgcode
    assert (refusal, world.status(1)) == (sqlstate, "running"), "the check fails, and requeues nothing"


@case(*ALONE)
def clock_steps_back(world):
    start(world)
    hold(world)
    start(world).take(1).exit()
    world.rows("DELETE FROM ql3_watch_public.ql3_watch_holds")
    world.clock_error = -3600
    assert world.wait(60, lambda: world.status(1) == "queued") < 5, "a due time that lies far ahead counts as past"


@case(*ALONE, variants=(("vanish", 60), ("pause", 12), ("pause", 60)))
def short_run_stays_for_a_near_presumption(world, loss, patience):
    victim = start(world, patience).take(1)
    world.wait(5)
    getattr(victim, loss)()
    world.wait(5)
    seconds = run_briefly(world, patience)
    assert 6 < seconds <= STAY and world.status(1) == "queued", f"the next run recovers the job, and has stayed for {seconds} s"
    world.skip(5)
    assert run_briefly(world, patience) == 0, "the one after it does not stay"


@case(*ALONE, variants=(("lost host",), ("no job",), ("other witness",), ("live worker",)))
def short_run_does_not_stay(world, why):
    victim = start(world, 120)
    if why != "no job":
        victim.take(1)
    if why == "other witness":
        start(world, 60)
    world.wait(5)
    {"lost host": victim.pause, "live worker": lambda: None}.get(why, victim.vanish)()
    world.wait(4)
    assert run_briefly(world, 60) == 0, "a run stays only for a presumption that it can and must complete"


@case(*ALONE)
def wrapper_that_leaves_a_helper_does_not_stay(world):
    victim = start(world, 12).take(1)
    world.wait(5)
    victim.vanish()
    start(world, 60)
    run = Wrapper(world, patience=12, pool=0)
    run.renew()
    world.wait(4)
    assert run.awaits(world.now + STAY), "a presumption is near"
    run.call("leftovers", 0, False)
    assert not run.awaits(world.now + STAY), "it has no exit record, and leaves that to the other witness too"


@case(*ALONE)
def stay_ends_when_the_wrapper_returns(world):
    victim = start(world, 12).take(1)
    world.wait(5)
    victim.pause()
    world.wait(4)
    run = Wrapper(world, patience=12, pool=0)
    run.renew()
    assert run.awaits(world.now + STAY), "a presumption is near"
    victim.resume()
    world.wait(2)
    assert not run.awaits(world.now + STAY) and world.status(1) == "running", "a live worker keeps its job"
