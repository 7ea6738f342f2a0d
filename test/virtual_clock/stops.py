"""--max-runtime and --stop-worker: which worker is stopped, when, and what that costs its jobs."""

from database import HOME
from simulation import case

LIMIT = 40
limited = case("--max-runtime", f"{LIMIT}s")


def await_stop(world, host):
    took = world.wait(LIMIT + 10, lambda: host.stops)
    assert host.stops, "the worker is stopped"
    return took


@limited
def job_overruns(world):
    host = world.start()
    world.wait(20)
    host.take(1)
    world.wait(10)
    host.take(2)
    assert LIMIT <= 10 + await_stop(world, host) <= LIMIT + 6, "the stop comes when the job has run for the limit"
    assert [stop[1:] for stop in host.stops] == [("1", 25)], "it names that job, and leaves a grace period"
    host.exit()
    world.wait(1)
    assert [(world.status(job), world.deaths(job)) for job in (1, 2)] == [("queued", 1), ("queued", 0)], "the other job is spared"


@limited
def spared_job_has_no_attempt_left(world):
    world.rows("INSERT INTO jobs (id, attempts) VALUES (2, 99)")
    host = world.start().take(1).take(2)
    world.stop_call("request", world.listed()[1])
    await_stop(world, host)
    host.exit()
    world.wait(1)
    assert world.status(2) == "failed", "it fails, because no worker could take it"
    assert world.rows(f"SELECT job_id FROM {HOME}_deaths WHERE failed") == [("2",)], "ql3 explain can tell that"


@limited
def second_overrun_fails_the_job(world):
    for status in ("queued", "failed"):
        host = world.start().take(1)
        await_stop(world, host)
        host.exit()
        world.wait(1)
        assert world.status(1) == status, "a job that always hangs stops two workers"


@limited
def worker_returns_the_job(world):
    for grace in (25, 0):
        host = world.start().take(1)
        await_stop(world, host)
        assert host.stops[0][2] == grace, "the second stop leaves no time to return the job again"
        host.write("UPDATE jobs SET status = 'queued'")
        host.exit()


@limited
def one_worker_at_a_time(world):
    first, second, third = (world.start().take(job) for job in (1, 2, 3))
    await_stop(world, first)
    world.wait(10)
    first.exit()
    assert LIMIT <= await_stop(world, second) and not third.stops, "without a successor, the next stop waits for the limit"
    second.exit()
    world.start()
    assert await_stop(world, third) < 6, "with one, it comes at once"


@limited
def job_ends_before_the_stop(world):
    host = world.start().take(1)
    request = world.stop_call("request", world.listed()[1])
    host.finish(1).take(2)
    world.wait(5)
    assert not host.stops and world.stop_call("progress", request)["result"] == "cancelled", "the request is cancelled"


@limited
def request_expires(world):
    host = world.start().take(1)
    request = world.stop_call("request", world.listed()[1])
    world.skip(31)
    world.wait(3)
    assert not host.stops and world.stop_call("progress", request)["result"] == "expired", "a wrapper that returns late is not stopped"


@limited
def request_is_stale(world):
    host = world.start().take(1).take(2)
    finished, young = world.listed().values()
    host.finish(1)
    assert world.stop_call("automatic", young)["result"] == "stale", "a job within the limit stops no worker"
    assert world.stop_call("check", finished) == {"result": "stale"}, "nor would a finished one, or fence it"
    world.wait(5)
    assert not host.stops, "the worker goes on"
