"""A wrapper's check with a backlog of finished jobs' records."""

from checks import changed, take_many
from database import HOME
from simulation import Host, case
from wrappers import ALONE, hold, start


def records(world):
    return world.rows(f"SELECT count(*) FROM {HOME}_attempts")[0][0]


def with_backlog(host):
    host.world.db.rows(f"TRUNCATE {HOME}_attempts")
    take_many(host, 100, 100).write("UPDATE jobs SET status = 'done' WHERE id = 100")
    host.take(1).world.rows(f"""
        INSERT INTO {HOME}_attempts SELECT -generate_series(1, 4500), keys, row_xmin, generation, taken_at, taker, holders, written_at, cause
          FROM {HOME}_attempts WHERE id = 1""")
    return host


def search_times_out(world, condition):
    [(search,)] = world.rows(f"SELECT pg_get_functiondef('{HOME}_suspect_jobs'::regproc)")
    return changed(world, search.replace("BEGIN", f"BEGIN IF {condition} THEN RAISE query_canceled; END IF;", 1), search)


@case(*ALONE, variants=(("the search",), ("the search for news",), ("rare calls",), ("a death at each call",)))
def timeout_leads_to_the_pruning(world, kind):
    live = start(world)
    Host.exit(with_backlog(start(world)))
    world.rows(f"UPDATE {HOME}_recovery SET is_open = %s", kind != "the search")
    states = []
    with search_times_out(world, f"(SELECT count(*) FROM {HOME}_attempts) > 100"):
        while world.status(1) == "running" and len(states) < 10:
            live.call("recover")
            states += world.rows(f"SELECT is_open, error IS NOT NULL FROM {HOME}_recovery")
            if kind == "rare calls":
                world.skip(15)
            elif kind == "a death at each call":
                world.rows(f"UPDATE {HOME}_incarnations SET checked = DEFAULT")
    assert world.status(1) == "queued", "the job is requeued once the backlog is gone"
    assert set(states[:-1]) == {(True, True)} and not states[-1][1], f"until then, the death stays open with its error: {states}"


@case(*ALONE)
def timeouts_last(world):
    start(world)
    with search_times_out(world, "true"):
        start(world).take(1).exit()
        world.wait(90)
        assert world.rows(f"SELECT error IS NOT NULL FROM {HOME}_recovery") == [(True,)], "the error outlasts the pruning"
    assert world.wait(30, lambda: world.status(1) == "queued") < 20, "and the death stays due"


@case(*ALONE)
def paused_queue_is_pruned(world):
    live = with_backlog(start(world))
    hold(world, "")
    world.skip(61)
    live.check()
    assert records(world) == 11, f"one check prunes every batch, and leaves not {records(world)}"


@case(*ALONE)
def long_pruning_yields(world):
    live = start(world)
    hold(world, 1)
    Host.exit(with_backlog(start(world)))
    world.skip(61)
    live.call("recover")
    world.rows(f"DELETE FROM ql3_watch_public.ql3_watch_holds; UPDATE {HOME}_check_progress SET prunings = prunings + 199")
    live.call("recover")
    assert world.status(1) == "queued" and records(world) > 2000, "a released job does not wait for the end of the backlog"
    live.check()
    assert records(world) == 11, "the pruning then continues"
