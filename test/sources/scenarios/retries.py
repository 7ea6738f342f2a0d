"""A job that ql3 gave up is no dead end."""

import re

from suite import needs_failed_state, only, scenario
from wrapped_queue import INSTALLED

BOSS = """const {{ PgBoss }} = await import(require.resolve("pg-boss")), boss = new PgBoss(process.env.DATABASE_URL);
          await boss.start(); await {}; await boss.stop({{ graceful: false }})"""
RAILS = 'ActiveRecord::Base.establish_connection(adapter: "postgresql", database: ENV.fetch("PGDATABASE"));'


def in_procrastinate_shell(site, line):
    (site.folder / "retry_app.py").write_text("import procrastinate\napp = procrastinate.App(connector=procrastinate.PsycopgConnector())\n")
    site.execute("python3", "-m", "procrastinate", "--app", "retry_app.app", "shell", *line.split(), PYTHONPATH=INSTALLED / "procrastinate")


# The part of the advice that a user runs, and how. The other libraries have no program here that could run it.
RETRIES = {
    "graphile_worker": (r"run: (.*)", lambda site, statement: site.db.rows(statement)),
    "tasks": (r"does: (.*)", lambda site, changes: site.db.rows(f"UPDATE tasks SET {changes} WHERE name = 'bad'")),
    "pg_boss": (r"call (.*\)),", lambda site, call: site.execute(
        "node", "-e", f"(async () => {{ {BOSS.format(call)} }})()", NODE_PATH=INSTALLED / "pg_boss/node_modules")),
    "procrastinate": (r'enter "(.*?)"', in_procrastinate_shell),
    "delayed_job": (r"call (.*\))", lambda site, call: site.execute("ruby", "-ractive_record", "-rdelayed_job_active_record", "-e", RAILS + call)),
}


@scenario(needs_failed_state, no_watcher=True, ci=("graphile_worker",))
def advice_retries_the_job(site):
    site.supervise(attach=("--max-deaths", "1"))
    site.hold("survivor", "kept")
    site.hold("victim", "bad").kill()
    site.await_state("bad", "failed")
    [advice] = re.findall(r"To retry it, .*", site.ql3("explain", site.kind, site.ids["bad"]))
    site.has(site.ql3("requeue", site.kind, site.ids["bad"], "--reason", "it is fixed", "--yes", codes=(1,)), advice,
             "ql3 requeue gives the advice of ql3 explain")
    site.ok("To retry" not in site.ql3("explain", site.kind, site.ids["kept"]), "a running job gets none")
    if site.kind in RETRIES:
        pattern, run = RETRIES[site.kind]
        run(site, re.search(pattern, advice)[1])
        site.hold("successor", "bad")
        site.finish("bad")
        explanation = site.ql3("explain", site.kind, site.ids["bad"])
        site.ok("To retry" not in explanation, "the advice runs the job again, and then ends")
        site.has(explanation, "It has since been retried or removed", "ql3 explain no longer leaves it at the failure")
        del site.ids["bad"]  # the comparison with the truth would take its retry for a requeue


@scenario(only("pg_boss", because="no other queue has dead letters"), no_watcher=True, extended=True)
def dead_letter_is_redriven(site):
    pattern, call = RETRIES["pg_boss"]
    call(site, 'boss.createQueue("dead")')
    site.supervise(attach=("--max-deaths", "1"))
    victim = site.hold("victim", "bad", "other")
    site.sql("UPDATE pgboss.job SET dead_letter = 'dead'")
    victim.kill()
    for job in ("bad", "other"):
        site.await_state(job, "failed")
    advice = site.ql3("explain", site.kind, site.ids["bad"])
    site.has(advice, "ql3 cannot see a copy that was sent again", "the advice states its limit")
    call(site, re.search(pattern, advice)[1])
    site.same(site.sql("SELECT data ->> 'job', name = 'dead' FROM pgboss.job WHERE state < 'active' AND data ? 'job' ORDER BY 1"),
              [("bad", False), ("other", True)], "it moves only that job's letter back")
    site.ok("To retry" not in site.ql3("explain", site.kind, site.ids["bad"]), "and is not given again")


def give_up_with_policy(site, policy, dead_letter=None):
    """Returns the ID of a later job with the failed job's key."""
    site.supervise(attach=("--max-deaths", "1"))
    site.hold("survivor", "kept")
    victim = site.hold("victim", "bad")
    [(queue,)] = site.sql("UPDATE pgboss.job SET policy = %(policy)s, singleton_key = 'k', dead_letter = %(dead)s WHERE id = %(id)s RETURNING name",
                          policy=policy, dead=dead_letter, id=site.ids["bad"])
    site.sql("UPDATE pgboss.queue SET policy = %(policy)s WHERE name = %(queue)s", policy=policy, queue=queue)
    victim.kill()
    site.await_state("bad", "failed")
    RETRIES["pg_boss"][1](site, f'boss.send("{queue}", {{}}, {{ singletonKey: "k" }})')
    return site.db.value("SELECT id::text FROM pgboss.job WHERE singleton_key = 'k' AND state = 'created'")


def blocked(site):
    return [each["text"] for each in site.json("doctor", codes=None)["findings"] if each["check"] == "blocked"]


@scenario(only("pg_boss", because="in no other queue does a failed job hold others back"), no_watcher=True)
def failed_job_blocks_others(site):
    pattern, call = RETRIES["pg_boss"]
    give_up_with_policy(site, "key_strict_fifo")
    site.same([site.ids["bad"] in text for text in blocked(site)], [True], "ql3 doctor names the job that holds the key")
    advice = site.ql3("explain", site.kind, site.ids["bad"])
    site.has(advice, "Later jobs with its key wait", "and so does its advice")
    call(site, re.search(pattern, advice)[1])
    site.same(blocked(site), [], "the retry ends the warning")
    del site.ids["bad"]  # the comparison with the truth would take its retry for a requeue

    call(site, """boss.createQueue("steps", { retryLimit: 0 });
                  await boss.flow([{ ref: "a", name: "steps" }, { ref: "b", name: "steps", dependsOn: ["a"] }])""")
    site.same(blocked(site), [], "a flow's job may wait for its parent")
    parent = site.db.value("SELECT parent_id::text FROM pgboss.job_dependency")
    call(site, f'boss.fail("steps", "{parent}")')
    site.has(site.ql3("status"), "1 due job cannot start", "but ql3 status warns once that has failed")


@scenario(only("pg_boss", because="it needs pg-boss's policies"), no_watcher=True, extended=True)
def later_job_has_the_key(site):
    later = give_up_with_policy(site, "exclusive")
    site.has(site.ql3("explain", site.kind, site.ids["bad"]), f"Job {later} now has its key", "the advice says why a retry would fail")
    site.same(blocked(site), [], "that job is not blocked")


@scenario(only("pg_boss", because="it needs pg-boss's policies"), no_watcher=True, extended=True)
def dead_letter_of_an_ordered_job(site):
    call = RETRIES["pg_boss"][1]
    call(site, 'boss.createQueue("dead")')
    give_up_with_policy(site, "key_strict_fifo", "dead")
    first, *others = re.findall(r"boss\.\w+\(.*?\)", site.ql3("explain", site.kind, site.ids["bad"]))
    call(site, first)
    advice = site.ql3("explain", site.kind, site.ids["bad"])
    site.ok("boss.deleteJob" in advice and "To retry" not in advice, "without its letter, the advice is to free the key", advice)
    for each in others:
        call(site, each)
    site.same(site.sql("SELECT id::text FROM pgboss.job WHERE data ->> 'job' = 'bad' AND state < 'active'"), [(site.ids["bad"],)],
              "the job keeps its place, and has no copy")
    site.same(blocked(site), [], "and its key is free")
    del site.ids["bad"]


@scenario(only("pg_boss", because="it needs pg-boss's policies"), no_watcher=True, extended=True)
def rejected_redrive(site):
    pattern, call = RETRIES["pg_boss"]
    call(site, 'boss.createQueue("dead")')
    later = give_up_with_policy(site, "short", "dead")
    advice = site.ql3("explain", site.kind, site.ids["bad"])
    site.has(advice, later, "the advice names the job that would make a redrive fail")
    call(site, re.search(pattern, advice)[1])
    site.has(site.ql3("explain", site.kind, site.ids["bad"]), "has failed too", "a rejected redrive is not called handled")
