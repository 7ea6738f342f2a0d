"""Crash loops and deploys: how deaths are counted, and how long a job waits after each."""

import signal

from database import HOME
from simulation import case


def die(world, status=signal.SIGKILL, signalled_before=None):
    """A new worker takes job 1 and ends."""
    host = world.start().take(1)
    if signalled_before is not None:
        host.call("shutdown", "125 s")
        world.skip(signalled_before)
        host.renew()
    host.exit(status)
    host.writer.connection.close()
    world.recover()


def die_and_wait(world):
    die(world)
    world.skip(3600)
    world.recover()


@case("--max-deaths", "13")
def delay_doubles_up_to_an_hour(world):
    die(world)
    assert world.status(1) == "queued", "the first death costs no time"
    for delay in (10, 20, 40, 80, 160, 320, 640, 1280, 2560, 3600, 3600):
        die(world)
        for seconds, status in ((delay - 0.5, "running"), (1, "queued")):
            world.skip(seconds)
            world.recover()
            assert world.status(1) == status, f"the job waits for {delay} s"


@case()
def fifth_death_fails_the_job(world):
    for _ in range(2):
        for status in ("queued", "queued", "queued", "queued", "failed"):
            die_and_wait(world)
            assert world.status(1) == status, "the job fails at its fifth death, also after an operator's retry"
        world.rows("UPDATE jobs SET status = 'queued'")


@case()
def last_attempt_fails_the_job(world):
    world.rows("INSERT INTO jobs (id, attempts) VALUES (1, 99)")
    die(world)
    assert world.status(1) == "failed", "--fail-when applies at the first death"


@case("--fail", "")
def constraint_limits_the_attempts(world):
    world.rows("INSERT INTO jobs (id, attempts) VALUES (1, 99)")
    world.start().take(1).exit()
    assert world.state(1) is None, "a job whose next take would fail is left for the operator"


@case()
def requeue_uses_the_workers_time_zone(world):
    host = world.start()
    host.write("SET TimeZone = 'Asia/Kathmandu'")
    host.take(1).exit()
    world.recover()
    assert world.rows("SELECT right(note, 6) FROM jobs") == [("+05:45",)], "--requeue sees the worker's local time"


@case("--on-death", "fail", variants=[(None,), (0,)])
def job_must_not_run_again(world, signalled_before):
    die(world, signalled_before=signalled_before)
    assert world.status(1) == "failed", "neither a crash nor a deploy repeats it"


@case()
def twenty_shutdowns_are_free(world):
    for _ in range(20):
        die(world, signalled_before=10)
        assert (world.status(1), world.deaths(1)) == ("queued", 0), "a shutdown is no death, and causes no delay"
    die(world, signalled_before=10)
    assert world.deaths(1) == 1, "the next one counts"


@case(variants=[(signal.SIGSEGV, 1), (signal.SIGABRT, 1), (signal.SIGKILL, 130)])
def end_after_a_signal_is_a_death(world, status, seconds):
    die(world, status, signalled_before=seconds)
    assert world.deaths(1) == 1, "a crash and a late end are no shutdowns"


@case("--fail", "", "--max-deaths", "1")
def requeue_at_the_limit_is_no_failure(world):
    die(world)
    world.transition(world.listed()[1], operator="app")
    assert (world.status(1), world.rows(f"SELECT deaths, failed FROM {HOME}_deaths")) == ("queued", [(0, False)]), "only the count restarts"
