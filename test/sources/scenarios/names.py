"""Without a trigger, ql3 finds a job's worker by the tag in its name."""

from suite import PROGRAM, only, scenario, until
from suite.sessions import SessionWorker

TABLE = only("tasks_no_trigger", because="only a plain table has columns that the user chooses")

BY_STATEMENT = only("oban_no_trigger", "river_no_trigger", "tasks_no_trigger",
                    because="the test takes jobs in SQL, and lacks this source's statement")
TAKE = {
    "oban": "UPDATE oban_jobs SET state = 'executing', attempt = attempt + 1, attempted_by = ARRAY[%(name)s, 'id'],"
            " attempted_at = timezone('UTC', now())",
    "river": "UPDATE river_job SET state = 'running', attempt = attempt + 1, attempted_by = attempted_by || %(name)s::text,"
             " attempted_at = now()",
    "tasks": "UPDATE tasks SET status = 'running', locked_by = %(name)s, locked_at = now()"}


def take(site, job, name):
    if job not in site.ids:
        site.add(job)
    site.sql(f"{TAKE[site.kind]} WHERE id = %(id)s", name=name, id=site.ids[job])


def after_a_survey(site):
    """Returns once a supervisor has recovered a job that was lost later."""
    worker = SessionWorker(site)
    take(site, worker.tag, worker.tag)
    worker.die()
    site.await_state(worker.tag, "waiting")


def states(site, *jobs):
    after_a_survey(site)
    return {job: site.state(job) for job in jobs}


def advice(site, job):
    return (site.listed(job, "ql3_advice") or [None])[0] or ""


def own_objects(site):
    return site.db.value("""SELECT (SELECT count(*) FROM pg_trigger WHERE tgrelid = %s::regclass AND tgname ~ '^ql3')
                                 + (SELECT count(*) FROM pg_indexes WHERE tablename = %s AND indexname ~ '^ql3')""",
                         site.source.table, site.source.table)


@scenario(BY_STATEMENT, ci=["river_no_trigger", "tasks_no_trigger"])
def doubtful_names(site):
    site.supervise()
    site.same(own_objects(site), 0, "the job table has no trigger or index of ql3's")
    dead, live, forged, shared = (SessionWorker(site) for _ in range(4))
    lost = {"plain": dead.tag, "inside": f"mysql3:5432/{dead.tag}0f:7", "repeated": f"{dead.tag} {dead.tag}"}
    kept = {"cut": dead.tag[:-1], "two": f"{dead.tag},{live.tag}", "untagged": "web", "unregistered": "ql3:" + "f" * 16,
            "live": live.tag, "forged": forged.tag, "by_an_enqueuer": "ql3:" + "e" * 16, "two_roles": shared.tag}
    for job, name in (lost | kept).items():
        take(site, job, name)

    web, other = f"{site.database}_web", f"{site.database}_other"
    site.admin.rows(f"CREATE USER {web}; CREATE USER {other} NOINHERIT IN ROLE app;"
                    f"GRANT SELECT, INSERT, UPDATE (id) ON {site.source.table} TO {web}")
    for role, tag in (web, forged.tag), (web, kept["by_an_enqueuer"]), (other, shared.tag), (other, "ql3:" + "d" * 16):
        if tag.endswith("dd"):
            take(site, "by_a_member", tag)
        call = f"SELECT {site.own('incarnation')}"
        site.connect(role).rows(f"{call}_register(%s, '1 hour', 'x', 1, '0', false); {call}_exit(%s, 9); {call}_release()", tag, tag)
    dead.die()
    take(site, "after_the_end", dead.tag)
    for job in (*lost, "by_a_member"):
        site.await_state(job, "waiting")
    site.same(states(site, *kept, "after_the_end"), dict.fromkeys([*kept, "after_the_end"], "running"), "no other job is requeued")
    site.same([site.listed(job, "incarnation_state")[0] for job in ("forged", "by_an_enqueuer", "two_roles", "after_the_end")],
              ["running", None, None, "lapsed"], "a role that only enqueues has no say, and the others are unknown")


@scenario(TABLE, no_watcher=True)
def stale_columns(site):
    site.supervise()
    worker = SessionWorker(site)
    writes = {"neither": "", "start_only": ", locked_at = now()", "no_start": ", locked_at = NULL", "infinite": ", locked_at = '-infinity'"}
    for job in writes:
        take(site, job, worker.tag)
    worker.die()
    for job, more in writes.items():
        site.await_state(job, "waiting")
        site.db.rows(f"UPDATE tasks SET status = 'running'{more} WHERE name = %s", job)
    site.db.rows(f"UPDATE {site.own('requeued')} SET requeued_at = requeued_at - interval '2 hours'")
    site.same(states(site, *writes), dict.fromkeys(writes, "running"), "a taker that leaves the dead worker's name keeps its job")
    site.has(advice(site, "neither"), "must set both", "the advice names the cause")


@scenario(TABLE)
def time_zones(site):
    site.db.rows("ALTER TABLE tasks ALTER locked_at TYPE timestamp")
    site.supervise()
    for zone in "Pacific/Kiritimati", "Etc/GMT+12", "Asia/Kathmandu":
        site.db.rows("SET TimeZone = %s", zone)
        worker = SessionWorker(site)
        take(site, f"before {zone}", worker.tag)
        worker.die()
        take(site, f"after {zone}", worker.tag)
        site.await_state(f"before {zone}", "waiting")
        site.same(states(site, f"after {zone}"), {f"after {zone}": "running"}, f"in {zone}, only the job taken before the end is requeued")
    site.has(advice(site, "after Asia/Kathmandu"), "AT TIME ZONE", "the advice is to state the zone")
    refusal = site.ql3("attach", "--kind", "tasks", "--max-runtime", "1h", "--yes", codes=(2,))
    site.has(refusal, "AT TIME ZONE", "--max-runtime needs it")
    site.db.rows("DELETE FROM tasks WHERE name !~ 'Kathmandu'")
    site.attach("--started", "locked_at AT TIME ZONE 'Asia/Kathmandu'", "--max-runtime", "1h")
    site.same(site.listed("after Asia/Kathmandu", "incarnation_state, now() - started_at BETWEEN '0' AND '10 min'"), ("lapsed", True),
              "with the zone, the start is exact")


@scenario(TABLE, no_watcher=True)
def deaths_in_a_row(site):
    site.supervise(attach=("--max-deaths", "2"))
    records = site.own("requeued")

    def die(job):
        worker = SessionWorker(site)
        take(site, job, worker.tag)
        worker.die()
        site.db.rows(f"UPDATE {records} SET requeued_at = requeued_at - interval '1 hour'")  # ends the delay
        site.await_state(job, "waiting", "failed")
        return site.state(job)

    site.same([die("poison"), die("poison")], ["waiting", "failed"], "a job fails at its second death")
    die("recurring")
    take(site, "recurring", SessionWorker(site).tag)
    count = f"SELECT count(next_worker) FROM {records}"
    until(lambda: site.db.value(count) == 1, "the supervisor to see the next attempt")
    site.db.rows("UPDATE tasks SET status = 'queued' WHERE name = 'recurring'")
    until(lambda: site.db.value(count) == 0, "the supervisor to see its end")
    site.same(die("recurring"), "waiting", "a run that ends by itself resets the count")


@scenario(TABLE)
def composite_key(site):
    site.db.rows("""CREATE TABLE "Odd" (tenant text, id text, day date DEFAULT '2030-01-31', busy bool, meta jsonb, keys timestamptz,
                                        PRIMARY KEY (tenant, id, day))""")
    site.ql3("attach", "--table", '"Odd"', "--running", "busy", "--requeue", "busy = false", "--worker", "meta ->> -1",
             "--started", "keys", "--yes", *(("--install-only",) if site.mode == "watch" else ()))
    site.start(PROGRAM, *(("watch", "--yes", "--kind", "odd") if site.mode == "watch" else ("supervise",)))
    keys = ["", "a,b", 'q"u""o', "back\\slash\\", "(p) \n", "NULL", "x" * 300]
    functions = "SELECT ql3_queue_odd.ql3_odd_incarnation"
    tag = "ql3:" + "c" * 16
    site.db.rows("""INSERT INTO "Odd" (tenant, id, busy, meta, keys)
                    SELECT a, b, true, jsonb_build_array('earlier', %s), now() FROM unnest(%s) AS a, unnest(%s) AS b""", tag, keys, keys)
    site.db.rows(f"{functions}_register(%s, '1 hour', 'x', 1, '0', false); {functions}_exit(%s, 9); {functions}_release()", tag, tag)
    site.ok(until(lambda: not site.db.value('SELECT bool_or(busy) FROM "Odd"'), "the requeues"), "a job with any key is found by its ID")
    site.db.rows("""UPDATE "Odd" SET busy = true, keys = now() WHERE length(tenant || id) < 100""")
    ids = [job for job, in site.db.rows("SELECT id FROM ql3_queue_odd.ql3_odd_source ORDER BY 1")]
    for wanted, count in (ids, len(ids)), (ids[:1], 1):
        site.db.rows("SELECT set_config('ql3_source.wanted_ids', %s::text[]::text, false)", wanted)
        site.same(site.db.value("SELECT count(*) FROM ql3_queue_odd.ql3_odd_source"), count, f"a claim of {count} reads only those")


@scenario(BY_STATEMENT, ci=["river_no_trigger", "tasks_no_trigger"])
def change_of_form(site):
    def attach(*options):
        site.ql3("attach", "--kind", site.kind, "--yes", *options, *(() if site.source.is_table else ("--preset", site.kind)))

    site.supervise()
    schema = f"SELECT count(*) FROM pg_depend WHERE refobjid = 'ql3_queue_{site.kind}'::regnamespace"
    objects = site.db.value(schema)
    attach()
    site.same(own_objects(site), 0, "a repair keeps the form")
    attach("--trigger")
    site.ok(own_objects(site) > 0, "--trigger adds the triggers")
    attach(*(site.source.attach_options[-4:] if site.source.is_table else ("--no-trigger",)))
    site.same((own_objects(site), site.db.value(schema)), (0, objects), "and the way back removes all that they need")
    after_a_survey(site)
    site.ql3("detach", site.kind, "--yes")
    site.same(site.db.value("SELECT to_regnamespace(%s)", f"ql3_queue_{site.kind}"), None, "ql3 detach removes everything")


@scenario(TABLE, only("watch", because="the options are checked alike in both modes"), extended=True)
def bad_options(site):
    table = ("--table", "tasks", "--running", "status = 'running'", "--requeue", "status = 'queued'")
    for options, cause in (
            (("--worker", "locked_by"), "must be given together"),
            (("--no-trigger",), "--worker COLUMN --started COLUMN"),
            (("--worker", "nothing", "--started", "locked_at"), '--worker: column "nothing" does not exist'),
            (("--worker", "priority", "--started", "locked_at"), "name a text column"),
            (("--worker", "locked_by", "--started", "name"), "not a timestamp"),
            (("--worker", "locked_by", "--started", "to_timestamp(attempts)"), "write only the column"),
            (("--worker", "locked_by", "--started", "run_at AT TIME ZONE 'Mars'"), '--started: time zone "Mars" not recognized')):
        site.has(site.ql3("attach", *table, *options, "--install-only", "--yes", codes=(2,)), cause, " ".join(options))
    site.has(site.ql3("attach", "--preset", "pg-boss", "--no-trigger", "--dry-run", codes=(2,)), "stores no name", "a queue without a name")


@scenario(only("oban_no_trigger", "river_no_trigger", "tasks_no_trigger", because="the test needs a finished job that keeps its name"),
          ci=["tasks_no_trigger"], extended=True)
def doctor_checks_the_name(site):
    def findings():
        return {each["check"]: each["fix"] for each in site.json("doctor", codes=(0, 1))["findings"] if each["level"] == "fail"}

    site.supervise()
    site.add("short")
    (site.folder / "short.finish").touch()
    worker = site.work("unnamed", "--presume-dead", "60s", host="elsewhere", NAMED="")
    site.await_state("short", "done")
    site.has(findings().get("no_wrapper", ""), "QL3_WORKER", "a wrapped worker without the tag in its name is found after its job has ended")
    worker.kill()
    site.hold("named", "long", options=("--presume-dead", "60s"), host="elsewhere")
    site.ok(until(lambda: not findings(), "the correction"), "it passes with the tag")
    site.has(site.ql3("doctor"), "protected", "and calls the worker protected")
