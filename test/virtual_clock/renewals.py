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
def turn_is_quiet_unless_a_wrapper_is_late(world):
    host, other = (world.start(patience=T, route="proxy") for _ in range(2))
    clock = f"SELECT extract(epoch FROM clock)::float8 FROM {HOME}_witness_turns"
    host.has_quiet = other.has_quiet = True
    world.wait(5)
    [(before,)] = world.rows(clock)
    assert world.wait(10, lambda: not (host.is_quiet and other.is_quiet)) >= 10, "every renewal is quiet"
    assert 8 <= world.rows(clock)[0][0] - before <= 12, "and the route's clock runs"
    other.pause()
    assert world.wait(10, lambda: host.is_witness) <= 5.5, "a late wrapper gets its witness"


@case()
def closed_session_gets_a_witness_at_once(world):
    host, other = (world.start(patience=T) for _ in range(2))
    world.wait(5, lambda: other.reported_at == world.now)
    other.vanish()
    assert world.wait(10, lambda: other.column("closed_clock") is not None) < 3, "before its renewal is late"
    assert host.is_witness, "by the other wrapper"


@case(variants=[(None,), (T,)])
def wrapper_without_a_lease_expires_one(world, patience):
    world.start(patience=patience)
    world.start(freezes=True).take(1).vanish()
    assert world.wait(60, lambda: world.status(1) == "queued") < 25, "it notices the lease"


@case(variants=[(None,), (T,)])
def quiet_wrapper_releases_an_exit(world, patience):
    world.start(patience=patience)
    victim = world.start().take(1)
    victim.call("exit", 9)
    victim.vanish()
    assert world.wait(10, lambda: world.status(1) == "queued") < 3, "it notices the exit"
