"""A wrapper's check: which jobs it touches, how it is divided into transactions, and who may cause one."""

import contextlib
import json

import psycopg2
from database import HOME
from simulation import Host, T, case
from wrappers import ALONE, hold, start

LIMITED = (*ALONE, "--max-runtime", "40s")
NAMED = (*ALONE, "--worker", "worker", "--started", "started")
HISTORY = "ql3_watch_public.ql3_watch_history"


@contextlib.contextmanager
def changed(world, change, undo):
    world.db.rows(change)
    try:
        yield
    finally:
        world.db.rows(undo)


def with_trigger(world, event, body):
    return changed(world, f"""CREATE FUNCTION obstacle() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN {body}; RETURN NULL; END $$;
                              CREATE TRIGGER obstacle AFTER {event} EXECUTE FUNCTION obstacle()""", "DROP FUNCTION obstacle CASCADE")


def take_many(host, first, last):
    host.world.rows("INSERT INTO jobs (id) SELECT generate_series(%s, %s)", first, last)
    host.write("UPDATE jobs SET status = 'running' WHERE id BETWEEN %s AND %s", first, last)
    return host


def running(world):
    return [job for (job,) in world.rows("SELECT id FROM jobs WHERE status = 'running' ORDER BY id")]


def refusal_of(world, session, statement, *values):
    try:
        world.rows(statement, *values, through=session)
    except psycopg2.Error as error:
        return error.pgcode
    return None


@case(*ALONE)
def only_a_death_is_recovered(world):
    live, pool, unreleased, outlived, replaced, victim = (start(world).take(job) for job in (1, 2, 3, 4, 5, 8))
    live.take(9).finish(9)
    start(world).take(6).vanish()
    start(world, T).take(7).pause()
    world.wait(13)
    [(backend,)] = world.rows(f"SELECT backend FROM {HOME}_attempts WHERE id = 2")
    pool.call("children", True, None, json.dumps([{"is_session": True, "pid": backend, "age": 0}]))
    Host.exit(outlived)
    outlived.write("UPDATE jobs SET note = 'alive' WHERE id = 4")
    live.write("UPDATE jobs SET attempts = 2 WHERE id = 5")
    world.rows(f"UPDATE {HOME}_attempts SET taker = holders[2], edits = NULL WHERE id = 5")
    Host.exit(replaced)
    Host.exit(victim)
    unreleased.call("exit", 9)
    states = [world.state(job) for job in range(1, 9)]
    assert states == ["running", "child_missing", "lapsed", "lapsed", "running", "lapsed", "lapsed", "exited"], states
    live.check()
    assert running(world) == [1, 2, 3, 4, 5, 6, 7], "every other state is left alone"


@case(*ALONE)
def death_costs_no_lookup_of_a_live_job(world):
    live = take_many(start(world).take(1).finish(1), 100, 1100)
    Host.exit(start(world).take(2))
    lookups = "SELECT pg_stat_get_xact_numscans('jobs_pkey'::regclass) + pg_stat_get_xact_numscans('jobs'::regclass)"
    with changed(world, "BEGIN", "COMMIT"):
        [(before,)], _, [(after,)] = world.rows(lookups), live.call("recover"), world.rows(lookups)
    assert world.status(2) == "queued" and after - before < 100, f"a few lookups, not {after - before}"


@case(*ALONE)
def recovery_locks_no_other_record(world):
    live = start(world).take(2)
    Host.exit(start(world).take(1))
    live.write("UPDATE jobs SET status = 'queued' WHERE id = 2")
    [(original,)] = world.rows(f"SELECT pg_get_functiondef('{HOME}_spared_records'::regproc)")
    spare_none = f"CREATE OR REPLACE FUNCTION {HOME}_spared_records() RETURNS integer LANGUAGE sql AS 'SELECT 0'"
    with changed(world, spare_none, original), world.transaction(f"SELECT {HOME}_incarnation_recover(%s)", live.tag):
        live.take(2)
    assert (world.status(1), world.state(2)) == ("queued", "running"), "a take during the recovery is recorded"


@case(*ALONE)
def notes_wait_for_no_other_session(world):
    host = start(world)
    world.rows("INSERT INTO jobs (id) VALUES (1), (2)")
    first, second = (world.real_session(application_name=host.tag) for _ in range(2))
    triggers = "".join(f"CREATE TRIGGER noted BEFORE INSERT ON {HOME}_{table} FOR EACH ROW EXECUTE FUNCTION noted();"
                       for table in ("takers", "takes", "queue_takes"))
    with changed(world, "CREATE FUNCTION noted() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN RAISE INFO 'a note'; RETURN NEW; END $$;" + triggers,
                 "DROP FUNCTION noted CASCADE"):
        world.rows("BEGIN; UPDATE jobs SET status = 'running' WHERE id = 1", through=first)
        world.rows("UPDATE jobs SET status = 'running' WHERE id = 2", through=second)
        first.rows("COMMIT")
    assert [len(each.connection.notices) for each in (first, second)] == [3, 0], "the second session tries no note that the first is writing"
    assert world.state(2) == "running", "and its take is recorded"


@case(*ALONE, variants=(("parked",), ("failing",), ("delayed",)))
def stuck_jobs_fill_no_batch(world, why):
    live = start(world)
    stuck = take_many(start(world), 1, 1001).take(2000)
    world.rows({"parked": "INSERT INTO ql3_watch_public.ql3_watch_holds SELECT 'jobs', generate_series(1, 1001), 'a test'",
                "failing": f"INSERT INTO {HOME}_recovery_tries SELECT generate_series(1, 1001), 1, now() - interval '1 min'",
                "delayed": f"UPDATE {HOME}_attempts SET deaths = 3 WHERE id < 2000"}[why])
    Host.exit(stuck)
    live.call("recover")
    assert (world.status(2000), len(running(world))) == ("queued", 1001), "the first call recovers the job behind them"


@case(*ALONE)
def search_goes_on_after_its_limit(world):
    live, victim = start(world), start(world)
    world.db.rows(f"TRUNCATE {HOME}_attempts")  # so that the last job's record comes last
    take_many(victim, 1, 20001)
    world.rows("INSERT INTO ql3_watch_public.ql3_watch_holds SELECT 'jobs', generate_series(1, 20000), 'a test'")
    Host.exit(victim)
    live.check()
    status = world.status(20001)
    world.db.rows(f"TRUNCATE jobs, {HOME}_attempts, ql3_watch_public.ql3_watch_holds")
    assert status == "queued", "one check finds a job behind 20,000 parked ones"


@case(*ALONE)
def check_reads_no_replaced_table(world):
    live = start(world)
    Host.exit(start(world).take(1))
    with changed(world, "ALTER TABLE jobs RENAME TO former; CREATE VIEW jobs AS SELECT * FROM former WHERE 1 / (id - 1) = 0",
                 "DROP VIEW jobs; ALTER TABLE former RENAME TO jobs"):
        refusal = refusal_of(world, None, f"SELECT {HOME}_incarnation_recover(%s)", live.tag)
    assert refusal == "55000", "the check reports the damage, and does not run the view"


@case(*ALONE)
def check_turns_row_security_off(world):
    victim = start(world).take(1)
    with with_trigger(world, "UPDATE ON jobs", "ASSERT current_setting('row_security') = 'off'"):
        victim.exit()
    assert world.status(1) == "queued", "so a policy that would hide jobs raises an error"


@case(*ALONE)
def failing_job_backs_off(world):
    start(world)
    with with_trigger(world, "UPDATE ON jobs FOR EACH ROW WHEN (NEW.status = 'queued')", "RAISE 'no'"):
        start(world).take(1).exit()
        world.wait(40)
        assert world.rows(f"SELECT tries <= 5 FROM {HOME}_recovery_tries") == [(True,)], "its tries become rarer"
    assert world.wait(60, lambda: world.status(1) == "queued") < 45, "and go on"


@case(*ALONE)
def each_wrapper_logs_an_error_once(world):
    def errors(wrapper):
        world.rows(f"UPDATE {HOME}_recovery_tries SET tried_at = now() - interval '1 min'")
        replies = [wrapper.call("recover")[0][0] for _ in range(6)]
        return [job["id"] for reply in replies for job in reply.get("jobs", ())]

    first, second = start(world), start(world)
    with with_trigger(world, "UPDATE ON jobs FOR EACH ROW WHEN (NEW.status = 'queued')", "RAISE 'no'"):
        Host.exit(start(world).take(1))
        assert [errors(each) for each in (first, first, second, first)] == [["1"], [], ["1"], []]


@case(*ALONE)
def smaller_batch_follows_a_timeout(world):
    live = start(world)
    Host.exit(take_many(start(world), 1, 20))
    with with_trigger(world, f"INSERT ON {HISTORY} REFERENCING NEW TABLE AS added",
                      "IF (SELECT count(*) FROM added) > 5 THEN RAISE query_canceled; END IF"):
        for _ in range(30):
            live.call("recover")
    assert not running(world), "all jobs come back"


@case(*ALONE)
def timeout_of_one_job_is_an_error(world):
    live = start(world)
    Host.exit(start(world).take(1))
    with with_trigger(world, f"INSERT ON {HISTORY}", "RAISE query_canceled"):
        refusal = refusal_of(world, None, f"SELECT {HOME}_incarnation_recover(%s)", live.tag)
    assert (refusal, world.status(1)) == ("57014", "running"), "the wrapper learns of it, because no batch is smaller"
    live.check()
    assert world.status(1) == "queued", "the next check recovers the job"


@case(*ALONE)
def slow_failure_ends_the_retries(world):
    live = start(world)
    victim = take_many(start(world), 1, 5)
    world.rows(f"INSERT INTO {HOME}_recovery_tries SELECT generate_series(1, 5), 1, now() - interval '1 min'")
    Host.exit(victim)
    # The failed requeue would roll back a step of the virtual clock, so the time passes before it.
    slow_call = f"SET LOCAL sim.slept = '3 s'; SELECT {HOME}_incarnation_recover(%s) ->> 'next'"
    with with_trigger(world, "UPDATE ON jobs", "RAISE 'no'"):
        assert any(world.rows(slow_call, live.tag) == [("done",)] for _ in range(30)), "the check ends"
    assert world.rows(f"SELECT count(*) FROM {HOME}_recovery_tries WHERE tries > 1") == [(1,)], "a check tries only one of the jobs"
    world.wait(60, lambda: not running(world))
    assert not running(world), "all come back once the cause has ended"


@case(*ALONE, variants=((9, "9", None), (3 << 8, None, "3")))
def evidence_says_how_the_worker_ended(world, wait_status, *wanted):
    start(world).take(1).exit(wait_status)
    found = world.rows(f"SELECT evidence ->> 'signal', evidence ->> 'exit_status' FROM {HISTORY} ORDER BY entry DESC LIMIT 1")
    assert found == [wanted], f"either a signal or an exit status, not {found}"


@case(*LIMITED, variants=((f"DELETE ON {HOME}_attempts", False), (f"INSERT ON {HOME}_stops", True)))
def slow_upkeep_undoes_nothing(world, event, is_reported):
    with with_trigger(world, event, "RAISE query_canceled"):
        start(world).take(2)
        world.wait(45)
        start(world).take(1).exit()
    assert world.status(1) == "queued", "the job stays requeued"
    assert world.rows(f"SELECT limit_error IS NOT NULL FROM {HOME}_check_progress") == [(is_reported,)], "a limit without effect is reported"


@case(*ALONE)
def check_prunes_in_several_transactions(world):
    live = take_many(start(world), 1, 2100)
    world.rows("UPDATE jobs SET status = 'done'")
    world.db.rows(f"VACUUM FULL {HOME}_attempts")
    world.skip(61)
    left = [(live.call("recover")[0][0]["next"], *world.rows(f"SELECT count(*) FROM {HOME}_attempts")[0]) for _ in range(2)]
    assert left == [("more", 100), ("done", 10)], left


@case(*LIMITED)
def wrappers_enforce_the_limit(world):
    events = "SELECT count(*) FROM ql3_watch_public.ql3_watch_audit WHERE action = 'stop_worker' AND id = '1' AND sound"
    [(before,)] = world.rows(events)
    for status in ("queued", "failed"):
        host = start(world).take(1)
        assert 40 <= world.wait(60, lambda host=host: host.stops) <= 50, "the stop comes when the job has run for the limit"
        host.exit()
        assert world.status(1) == status, "a job that always hangs stops two workers"
    assert world.rows(events) == [(before + 2,)], "both stops are audited"


@case(*LIMITED, variants=(("",), (1,)))
def limit_spares_a_held_job(world, held):
    hold(world, held)
    host = start(world).take(1)
    world.wait(55)
    assert not host.stops, "neither a parked job nor a paused queue stops a worker"


@case(*LIMITED)
def limit_waits_for_a_new_hold(world):
    host = start(world).take(1)
    world.wait(38)
    with world.transaction("LOCK ql3_watch_public.ql3_watch_holds IN EXCLUSIVE MODE"):
        world.wait(14)
    assert not host.stops, "no worker is stopped while a hold may be about to commit"
    assert world.rows(f"SELECT limit_error FROM {HOME}_check_progress") == [(None,)], "the wait is not reported as an error"
    assert world.wait(60, lambda: host.stops) < 15, "a later check stops it"


@case(*ALONE)
def presumption_covers_only_its_worker(world):
    witness, victim, other = start(world, 12), start(world, 12).take(1).take(2).take(3), start(world, 12)
    other.write("UPDATE jobs SET attempts = 2 WHERE id = 3")
    witness.is_stuck = True
    other.vanish()
    world.wait(3)
    victim.vanish()
    world.wait(20)
    witness.check()
    assert not running(world) and other.column("forfeited"), "each holder of a requeued job must kill its worker"
    assert world.rows(f"SELECT count(*) FROM {HOME}_fences WHERE starts_with(incarnation, %s)", victim.tag) == [(3,)], "each job is fenced"
    world.rows(f"UPDATE {HOME}_incarnations SET ended_at = now(), released_at = now() WHERE starts_with(id, %s)", victim.tag)
    later = start(world, 12).take(4)
    later.vanish()
    world.wait(20)
    witness.check()
    fenced = {tag for (tag,) in world.rows(f"SELECT left(incarnation, 20) FROM {HOME}_fences")}
    assert (later.tag in fenced, victim.tag in fenced) == (True, False), "the next worker's fence prunes those of one that has ended"


@case(*ALONE)
def ended_wrapper_leaves_an_open_transaction(world):
    witness, ending = start(world, 12), start(world)
    witness.is_stuck = ending.is_stuck = True
    start(world, 12, habit="locks").take(1).pause()
    world.wait(30, lambda: world.state(1) == "presumed")
    ending.exit()
    assert world.status(1) == "running", "only a live wrapper waits for its termination"
    witness.check()
    assert world.status(1) == "queued", "and then requeues the job"


def take_by_name(world, host):
    world.add(1)
    world.rows("UPDATE jobs SET status = 'running', worker = %s, started = now()", host.tag)
    return host


@case(*NAMED, variants=(("worker = 'next', started = now()", 0), ("note = 'edited'", 1), ("worker = NULL, started = now()", 1),
                        ("worker = 'next'", 1)))
def wrappers_come_to_rest(world, rerun, records):
    live = start(world)
    take_by_name(world, start(world)).exit()
    assert world.status(1) == "queued", "the job is requeued"
    world.rows(f"UPDATE jobs SET status = 'done', {rerun}")
    world.wait(120)
    live.checks.clear()
    world.wait(120)
    assert world.rows(f"SELECT count(*) FROM {HOME}_requeued") == [(records,)], "only a later attempt that has ended ends the record"
    assert len(live.checks) <= 2 * records, "which otherwise costs a check a minute"


@case(*NAMED)
def record_outlasts_a_running_attempt(world):
    start(world)
    take_by_name(world, start(world)).exit()
    second = take_by_name(world, start(world))
    world.wait(30)
    second.exit()
    assert world.deaths(1) == 2, "the second death is counted as one"


@case(*ALONE, variants=(("DELETE FROM {}_recovery",), ("LOCK {}_recovery_tries IN SHARE ROW EXCLUSIVE MODE",)))
def check_yields(world, other):
    live = start(world)
    Host.exit(start(world).take(1))
    with world.transaction(other.format(HOME)):
        refusal = refusal_of(world, None, f"SELECT 1 / ({HOME}_incarnation_recover(%s) ->> 'next' = 'busy')::int", live.tag)
    assert (refusal, world.status(1)) == (None, "running"), "no check runs during a takeover, or during another check"
    live.check()
    assert world.status(1) == ("running" if other.startswith("DELETE") else "queued"), "and none after a takeover"


def with_stranger(world, grants=""):
    return changed(world, f"CREATE ROLE stranger LOGIN NOINHERIT; CREATE ROLE writers; GRANT UPDATE ON jobs TO writers; {grants}",
                   "DROP OWNED BY stranger, writers CASCADE; DROP ROLE stranger, writers")


@case(*ALONE, variants=(("", "own", "42501"), ("GRANT writers TO stranger", "own", None), ("GRANT writers TO stranger", "none", "42501"),
                        ("GRANT writers TO stranger", "another", "42501")))
def caller_needs_privileges(world, grants, registration, wanted):
    Host.exit(start(world).take(1))
    tag = "ql3:00000000000000aa"
    with with_stranger(world, grants):
        session = world.real_session(user="stranger")
        if registration != "none":
            world.rows(f"SELECT {HOME}_incarnation_register(%s, '1 hour', 'elsewhere', 1, '0', false)", tag, through=session)
        if registration == "another":
            world.rows(f"UPDATE {HOME}_incarnations SET role = 'another' WHERE role = 'stranger'")
        [(is_due,)] = world.rows(f"SELECT {HOME}_incarnation_due(%s, true)", tag, through=session)
        refusals = [refusal_of(world, session, f"SELECT {HOME}_incarnation_{call}", tag) for call in ("offer(%s)", "failed(%s, 'x')", "recover(%s)")]
    assert (is_due, refusals) == (not wanted, [wanted] * 3), f"only a registered wrapper that may update jobs takes part, not {refusals}"
    assert world.status(1) == ("running" if wanted else "queued"), "or requeues a job"


@case(*ALONE)
def only_the_owner_chooses_the_party(world):
    with with_stranger(world, f"GRANT ALL ON {HOME}_recovery TO stranger"):
        refusal = refusal_of(world, world.real_session(user="stranger"), f"DELETE FROM {HOME}_recovery")
    assert refusal == "42501", "a grant on all tables does not allow it"


@case(*ALONE, variants=(("FUNCTION apply",), ("TABLE sources",), ("TABLE holds", "TABLE sources", "FUNCTION apply")))
def registry_belongs_to_another_role(world, *objects):
    live = start(world)
    Host.exit(start(world).take(1))
    gifts = "".join(f"ALTER {each.replace(' ', ' ql3_watch_public.ql3_watch_')} OWNER TO stranger;" for each in objects)
    with with_stranger(world), changed(world, gifts, "REASSIGN OWNED BY stranger TO postgres"):
        refusal = refusal_of(world, None, f"SELECT {HOME}_incarnation_recover(%s)", live.tag)
    assert (refusal, world.status(1)) == ("55000", "running"), "its code does not run as the owner"


@case(*ALONE, variants=(("", "queued"), ('GRANT CREATE ON SCHEMA "Audit, log" TO stranger', "running"),
                        ('GRANT CREATE ON SCHEMA "Audit, log" TO stranger; GRANT postgres TO stranger', "queued")))
def trigger_uses_the_owners_path(world, grants, status):
    victim = start(world).take(1)
    with (changed(world, 'CREATE SCHEMA "Audit, log" CREATE TABLE log (); ALTER ROLE postgres SET search_path = public, "Audit, log"',
                  'DROP SCHEMA "Audit, log" CASCADE; ALTER ROLE postgres RESET search_path'),
          with_stranger(world, grants), with_trigger(world, "UPDATE ON jobs", "INSERT INTO log DEFAULT VALUES")):
        victim.exit()
    assert world.status(1) == status, "a requeue searches a schema unless another role can create objects there"


@case(*ALONE)
def check_sends_no_notice(world):
    live, session = start(world), world.real_session()
    world.rows("INSERT INTO jobs (id, attempts) VALUES (1, 99)")
    Host.exit(start(world).take(1).take(2))
    with with_trigger(world, "UPDATE ON jobs", "RAISE WARNING 'of the application'"):
        world.rows(f"SELECT {HOME}_incarnation_recover(%s)", live.tag, through=session)
    assert (world.status(1), world.status(2), session.connection.notices) == ("failed", "queued", []), "the result is its only message"
