"""The quiet renewal: it is one HOT update, and leaves every change and every duty to the other calls."""

from database import HOME
from simulation import T, case


def is_quiet(host, patience=T, direct=True, saw_tag=True):
    return host.call("quiet", f"{patience} s", direct, saw_tag)[0][0]


@case()
def quiet_renewal_is_a_hot_update(world):
    host = world.start(patience=T)
    counts = (f"SELECT pg_stat_get_xact_tuples_updated(t), pg_stat_get_xact_tuples_hot_updated(t)"
              f"  FROM CAST('{HOME}_incarnations' AS regclass) AS t")
    world.db.rows(f"VACUUM {HOME}_incarnations")
    world.db.rows("BEGIN")
    [before], quiet, [after] = world.rows(counts), is_quiet(host), world.rows(counts)
    world.db.rows("COMMIT")
    assert (quiet, after[0] - before[0], after[1] - before[1]) == (True, 1, 1), "one update, which changes no index"


@case(variants=[(change,) for change in (
    "backend = 1", "last_session = 1", "presume_after = '1 min'", "tag_seen = false", "freezes = true", "forfeited = true",
    "stoppable = false", "recovers = false", "ended_at = now(), released_at = now()", "presumed_on = now()", "server_started = now()",
    "renewed_at = now() - interval '5 s'", "renewed_at = now() + interval '5 s'", "role = 'another'")])
def change_needs_the_other_calls(world, change):
    host = world.start(patience=T)
    assert is_quiet(host), "the usual renewal is quiet"
    world.rows(f"UPDATE {HOME}_incarnations SET {change}")
    assert not is_quiet(host), "this one is not"


@case()
def wrapper_without_a_lease_expires_one(world):
    world.start()
    world.start(freezes=True).take(1).vanish()
    assert world.wait(60, lambda: world.status(1) == "queued") < 25, "it notices the lease"


@case()
def quiet_wrapper_releases_an_exit(world):
    world.start()
    victim = world.start().take(1)
    victim.call("exit", 9)
    victim.vanish()
    assert world.wait(10, lambda: world.status(1) == "queued") < 3, "it notices the exit"
