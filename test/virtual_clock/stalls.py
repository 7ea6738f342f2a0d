"""--restart-stalled stops a worker that no longer fetches, and no other."""

from simulation import case

LIMIT = 30
restarting = case("--restart-stalled", f"{LIMIT}s", "--waiting", "status = 'queued'", "--due", "run_at", "--queue-column", "lane")


def stalled_worker(world):
    """It has run one job, and takes no more."""
    job = 100 + len(world.hosts)
    return world.start().take(job).finish(job)


def stopped(world):
    return [host for host in world.hosts if host.stops and not host.is_paused]


def expect_restart(world):
    took = world.wait(LIMIT + 10, lambda: stopped(world))
    assert LIMIT - 2.5 <= took <= LIMIT + 8, f"a worker is stopped once the limit has passed, not after {took:.1f} s"
    return stopped(world)[0]


def expect_none(world, why):
    world.wait(LIMIT + 12)
    assert not stopped(world), why


@restarting
def worker_stops_fetching(world):
    world.start()
    worker = stalled_worker(world)
    expect_none(world, "an empty queue is no stall")
    world.rows("INSERT INTO jobs (id, run_at) VALUES (1, now() - interval '1 day')")
    assert expect_restart(world) is worker, "a process that has never taken a job is left alone"


@restarting
def job_is_not_for_this_worker(world):
    stalled_worker(world)
    world.rows("INSERT INTO jobs (id, run_at, lane) VALUES (1, now() + interval '1 day', 'main'), (2, now(), 'mail')")
    expect_none(world, "a scheduled job and one of another queue cause no restart")


@restarting
def worker_is_busy_in_another_queue(world):
    worker = stalled_worker(world)
    world.rows("INSERT INTO jobs (id, lane) VALUES (1, 'main'), (2, 'mail')")
    worker.take(2)
    expect_none(world, "a worker that holds a job is not restarted")


@restarting
def queue_may_be_at_its_limit(world):
    stalled_worker(world)
    world.start().take(2)
    world.add(1)
    expect_none(world, "a queue with a running job causes no restart")


@restarting
def others_take_the_jobs(world):
    stalled_worker(world)
    other = world.start()
    world.add(1)
    for job in range(2, 6):
        other.take(job).finish(job)
        world.wait(LIMIT / 2)
    assert not stopped(world), "a queue that moves causes no restart"


@restarting
def migration_locks_the_table(world):
    stalled_worker(world)
    world.add(1)
    migration = world.real_session()
    migration.rows("BEGIN; LOCK jobs IN SHARE MODE")
    expect_none(world, "no worker can fetch")
    migration.rows("COMMIT")
    expect_restart(world)


@restarting
def outage_starts_the_time_again(world):
    stalled_worker(world)
    world.add(1)
    world.wait(LIMIT - 10)
    world.skip(20)
    expect_restart(world)


@restarting
def recovery_is_paused(world):
    stalled_worker(world)
    world.add(1)
    world.wait(LIMIT - 10)
    world.is_supervised = False
    expect_none(world, "no worker is restarted while no supervisor checks")


@restarting
def worker_is_shutting_down(world):
    stalled_worker(world).call("shutdown", "125 s")
    world.add(1)
    expect_none(world, "a worker that drains is not restarted")


@restarting
def restart_does_not_help(world):
    for _ in range(2):
        stalled_worker(world)
    world.add(1)
    expect_restart(world).exit()
    expect_none(world, "no further worker is stopped until a new one has taken a job")
    stalled_worker(world)
    expect_none(world, "nor for the same waiting row")
    world.rows("DELETE FROM jobs WHERE id = 1")
    world.add(2)
    expect_restart(world)
