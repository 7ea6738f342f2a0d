"""Writes every kind of state through a release's own functions, and checks that state after an upgrade."""

import json
import subprocess
import uuid

from release import HERE
from tap import ok, same, until

CLAIM = "SELECT verdict, detail FROM ql3.ql3_dispatch_claim('order', %s, 'pay', %s, 'w', %s, %s)"
PERMIT = "SELECT ql3.ql3_dispatch_permit('order', %s, 'w', %s, gen_random_uuid())"
AMOUNT = '{"amount": 49}'

# Item: whether it gets a permit, and the outcome that its caller reports.
PRUNED = {"pruned": (True, "succeeded")}
ATTEMPTS = {
    "claimed": (False, None), "in_flight": (True, None), "succeeded": (True, "succeeded"), "failed": (True, "failed"),
    "unknown": (True, "unknown"), "released": (False, "not_sent"), "overridden": (True, None),
    "not_sent": (True, None), "conflict": (True, None),
}
# Item: the verdict for a new caller, and the exit status of ql3 dispatch.
REPEATS = {
    "pruned": ("concluded", 12), "claimed": ("foreign", 11), "in_flight": ("foreign", 11),
    "succeeded": ("concluded", 12), "failed": ("concluded", 10), "unknown": ("unknown", 15),
    "overridden": ("unknown", 15), "not_sent": ("concluded", 10), "conflict": ("concluded", 10),
    "probed": ("concluded", 12), "recorded": ("concluded", 12),
}


def token(name):
    return str(uuid.UUID(bytes=name.encode().ljust(16)[:16], version=4))


def confirm(db):
    db.rows("SELECT ql3.ql3_confirm_promotion(system_identifier, timeline, 'drained', 'test') FROM ql3.ql3_live_lineage()")


def settle(db, item, outcome):
    return db.column("SELECT ql3.ql3_dispatch_settle('order', %s, 'w', %s, %s, 'receipt')", item, token(item), outcome)


def write_attempts(db, attempts, observe_after="1 h"):
    for item, (permitted, outcome) in attempts.items():
        assert db.column(CLAIM, item, AMOUNT, token(item), observe_after) == ["recorded"]
        if permitted:
            assert db.column(PERMIT, item, token(item)) == [True]
        if outcome:
            settle(db, item, outcome)


def write_dispatches(db):
    write_attempts(db, PRUNED)
    write_attempts(db, {"probed": (True, None)}, "1 s")
    until(lambda: db.column("SELECT ql3.ql3_prune('1 s')")[0], "a tombstone", pause=0.3)
    [claim] = until(lambda: db.rows("SELECT id, token, version FROM ql3.ql3_claim('A', kinds => '{dispatch}')"),
                    "an overdue attempt", pause=0.3)
    db.rows("SELECT ql3.ql3_conclude('dispatch', %s, 'A', %s, %s, 'succeeded')", *claim)
    write_attempts(db, ATTEMPTS)
    for item, outcome in (("overridden", "unknown"), ("not_sent", "not_sent"), ("conflict", "failed")):
        db.rows("SELECT ql3.ql3_dispatch_override(attempt, state, %s, 'test') FROM ql3.ql3_dispatch_observe('order', %s)",
                outcome, item)
    settle(db, "conflict", "succeeded")
    db.rows("SELECT ql3.ql3_dispatch_record('order', 'recorded', 'pay', %s, 'succeeded', 'test')", AMOUNT)
    db.rows("SELECT ql3.ql3_unhalt_dispatch(%s, 'test')", *db.column("SELECT ql3.ql3_halt_dispatch('ended')"))
    db.rows("SELECT ql3.ql3_halt_dispatch('standing')")


def write_jobs(db):
    db.rows("DELETE FROM jobs; INSERT INTO jobs (id, lease_expires_at, pid)"
            " SELECT unnest('{held,manual,retry,concluded,available}'::text[]), now() - interval '1 min', 1")
    batch = token("batch")
    db.rows("SELECT ql3.ql3_claim('A', 5, '5 min', %s, '{job}')", batch)
    db.rows("SELECT ql3.ql3_settle_page('A', %s, '{job,job}', '{manual,retry}', '{1,1}', '{manual,retry}')", batch)
    db.rows("SELECT ql3.ql3_conclude('job', 'concluded', 'A', %s, 1, 'not_running', '{}')", batch)
    db.rows("SELECT ql3.ql3_give_back('A', %s, '{job}', '{available}', '{1}')", batch)
    if db.column("SELECT to_regclass('ql3.worker_sightings') IS NOT NULL")[0]:
        db.rows("SELECT ql3.ql3_record_sightings('job', '{worker}', '{host}', '{facts}')")
    db.rows("SELECT ql3.ql3_pause('attempt', 'test')")


def write_ledger(db):
    for run in ("finished", "abandoned"):
        db.rows("SELECT ql3_ledger.create_run(%s), ql3_ledger.start_attempt(%s, %s, 'w', '1 s')", run, run, token(run))
        db.rows("SELECT ql3_ledger.pass_start_barrier(%s, 'w', 'host', 2147483000, 'start', '1 s')", token(run))
    db.rows("SELECT ql3_ledger.finish_attempt(%s, 'w', 'succeeded')", token("finished"))
    until(lambda: db.rows("SELECT ql3.ql3_claim('A', 1, '1 s', kinds => '{run}')"), "a lost run", pause=0.3)


def write(server, tree):
    """The database is itself a restored copy, because only a restore or promotion can be confirmed."""
    origin = server.create_database("origin")
    origin.script((tree / "examples/own_table.sql").read_text() + (HERE / "application.sql").read_text())
    db = server.create_database("in_place")
    db.script(origin.dump())
    confirm(db)
    for step in (write_dispatches, write_ledger, write_jobs):
        step(db)
    same(db.rows("SELECT (SELECT count(DISTINCT state) FROM ql3.dispatches), count(DISTINCT state)"
                 " FROM ql3.run_recovery_controls"), [(6, 5)], "the release wrote dispatches and jobs in every state")
    return db


def snapshot(db):
    """The rows that a dump must contain, and those of the application's views, with every value as text."""
    relations = db.rows("SELECT c.oid::regclass::text, u.condition FROM pg_extension, unnest(extconfig, extcondition)"
                        " AS u (id, condition) JOIN pg_class AS c ON c.oid = u.id WHERE c.relkind = 'r'"
                        " UNION SELECT relname, '' FROM pg_class WHERE relname ~ '^my_'")
    return {name: db.column("SELECT (SELECT jsonb_object_agg(key, value) FROM jsonb_each_text(to_jsonb(t)))"
                            f" FROM {name} AS t {condition}") for name, condition in relations}


def converted(row):
    """The one intended change: an attempt whose only outcome is its caller's "unknown" stays open."""
    if row.get("item") == "unknown" and row["state"] == "unknown":
        return {**row, "state": "claimed", "observe_at": row["concluded_at"], "concluded_at": None}
    return row


def check_rows(db, before):
    after = snapshot(db)
    missing = [(name, row) for name, rows in before.items() for row in rows
               if not any(converted(row).items() <= now.items() for now in after[name])]
    same(missing, [], f"{db.name}: every stored value is kept")
    same([name for name in before if len(after[name]) != len(before[name]) and name != "ql3.dispatch_lineage"], [],
         f"{db.name}: no row is added")


def check_halts(db, restored):
    same(sorted(set(db.column("SELECT cause FROM ql3.dispatch_halted", user="watcher"))),
         ["by hand", "promoted or restored"] if restored else ["by hand"], f"{db.name}: an observer sees the halts")
    confirm(db)
    same(db.column(CLAIM, "new", AMOUNT, token("new"), "1 h"), ["halted"], f"{db.name}: the manual halt is in force")
    db.rows("SELECT ql3.ql3_unhalt_dispatch(halt, 'test') FROM ql3.dispatch_halted", user="'On Call'")
    same(db.column("SELECT count(*) FROM ql3.audit WHERE action = 'halt_dispatch'"), [2],
         f"{db.name}: old halts are not audited again")


def late_success_wins(db):
    """From 1.12.0 on, a caller's success replaces an operator's failure. Each release's decision must stay as it was stored."""
    return db.column("SELECT state FROM ql3.dispatches WHERE item = 'conflict'") == ["succeeded"]


def check_dispatches(db, has_late_success):
    marker = db.server.files / f"{db.name}.paid"

    def dispatch(item, arguments=AMOUNT):
        return db.ql3("dispatch", "--request", "order", "--item", item, "--action", "pay", "--arguments", arguments,
                      "--", "touch", marker, user="supervisor")

    same({item: (db.column(CLAIM, item, AMOUNT, token("again"), "1 h")[0], dispatch(item).returncode) for item in REPEATS},
         REPEATS | ({"conflict": ("concluded", 12)} if has_late_success else {}), f"{db.name}: a repeat reports the stored outcome")
    used = [(item, token(item)) for item in REPEATS if item != "claimed"] + [(item, token("again")) for item in REPEATS]
    same([each for each in used if db.column(PERMIT, *each) != [False]], [], f"{db.name}: no second permit")
    for item, outcome in (("succeeded", "succeeded"), ("pruned", "succeeded"), ("failed", "failed"), ("unknown", "unknown")):
        result = dispatch(item, '{"amount": 490}')
        ok(result.returncode == 13 and f"outcome: {outcome}" in result.stderr and "request uid" not in result.stderr,
           f"{db.name}: other arguments for {item} are a conflict", result)
    ok(not marker.exists(), f"{db.name}: no action ran again")
    same((dispatch("released").returncode, marker.exists()), (0, True), f"{db.name}: an unsent item can be dispatched")


def check_open_work(db):
    """Only an update in place keeps tokens valid."""
    same(db.column("SELECT ql3.ql3_settle('job', 'held', 'A', %s, 1, 'retry')", token("batch"), user="supervisor"),
         ["settled"], "a claim from before the update can be settled")
    same(settle(db, "in_flight", "succeeded"), ["recorded"], "a dispatch from before the update can be settled")


def add_five_argument_transitions(db):
    """The step of the changelog, with its query."""
    query = ("SELECT kind, transition FROM ql3.sources"
             " WHERE to_regprocedure(transition || '(text,text,timestamptz,text,jsonb)') IS NULL AND transition IS NOT NULL")
    for _, transition in db.rows(query):
        db.rows(f"""CREATE FUNCTION {transition}(id text, run text, lost_at timestamptz, verdict text, evidence jsonb) RETURNS boolean
                    LANGUAGE sql AS 'SELECT {transition}($1, $4, $5)'""")
        (owner,) = db.column(f"SELECT proowner::regrole::text FROM pg_proc WHERE oid = '{transition}(text,text,jsonb)'::regprocedure")
        db.rows(f"ALTER FUNCTION {transition}(text, text, timestamptz, text, jsonb) OWNER TO {owner}")


def check_recovery(db, tree):
    add_five_argument_transitions(db)
    with subprocess.Popen(["sleep", "600"]) as worker:
        db.rows("INSERT INTO jobs (id, lease_expires_at, pid) VALUES ('killed', now(), %s)", worker.pid)
        worker.kill()
    probe = f"exec:{tree}/examples/own_table_probe"
    # A run has no PID, for which that probe returns unknown since 1.8.0.
    result = db.ql3("supervise", "--once", "--json", "--probe", f"job={probe}", "--probe", f"run={db.server.dead_probe()}", user="supervisor")
    ok(json.loads(result.stdout.splitlines()[-1])["failed"] == 0, f"{db.name}: ql3 supervise runs", result)
    same(db.column("SELECT id FROM jobs WHERE status = 'lost' ORDER BY id"), ["concluded", "killed"],
         f"{db.name}: the killed worker's job is recovered, and no live job")
    same(db.column("SELECT status FROM ql3_ledger.runs ORDER BY run_id", user="watcher"), ["lost", "succeeded"],
         f"{db.name}: the abandoned ledger run is recovered")
    same(db.column("SELECT id FROM my_parked"), ["manual"], f"{db.name}: the parked job stays parked")
    same(db.rows("SELECT * FROM ql3.ql3_verify()"), [], f"{db.name}: no invariant is violated")
