"""--then changes the application's own row in the transaction of the requeue."""

from suite import PROGRAM, needs_failed_state, only, scenario, until
from tap import DEADLINE

from scenarios import pools, presumption


def statement(site):
    site.sql("CREATE TABLE resets (job_id text, note text)")
    key = "ROW(job.task_name, job.task_instance)" if site.kind == "db_scheduler" else "job.id"
    return f"INSERT INTO resets VALUES ({key}::text, '$$ 100% ql3_home.x @table@')"


def resets(site):
    return [job for (job,) in site.sql("SELECT job_id FROM resets WHERE note = '$$ 100% ql3_home.x @table@'")]


@scenario(ci=["pg_boss", "solid_queue"], no_watcher=True)
def statement_shares_the_transaction(site):
    site.supervise(attach=("--then", statement(site)))
    site.hold("survivor", "kept")
    site.sql("ALTER TABLE resets ADD CONSTRAINT is_closed CHECK (false)")
    site.hold("victim", "lost").kill()
    site.ok(until(lambda: "is_closed" in site.ql3("doctor", codes=None), "the error"), "doctor gives the error of a failing statement")
    site.same(site.state("lost"), "running", "and the requeue is undone")
    site.sql("ALTER TABLE resets DROP CONSTRAINT is_closed")
    site.await_state("lost", "waiting")
    site.same((resets(site), site.starts("kept")), ([site.ids["lost"]], ["survivor"]), "it runs once, with the row of the requeued job")


@scenario(only("no_watcher", because="it tests the setup"), needs_failed_state, ci=["procrastinate"], no_watcher=True)
def setup_checks_the_statement(site):
    site.supervise()
    then = statement(site)
    for wrong, cause in (("SELECT job.no_such_column", "no_such_column"), ("DELETE FROM no_such_table", "no_such_table"),
                         ("UPDATE resets SET", "syntax"), ("DROP TABLE resets", "must begin"), ("SELECT 1; SELECT 2", "--then")):
        setup = site.start(PROGRAM, "setup", "--yes", "--then", wrong)
        site.ok(setup.wait(DEADLINE) != 0 and cause in setup.output(), f"it rejects {wrong}", setup.output())
    site.set_up("--then", then)
    site.set_up("--max-deaths", "2")
    site.hold("first", "poison").kill()
    site.await_state("poison", "waiting")
    site.hold("second", "poison").kill()
    site.await_state("poison", "failed")
    site.same(resets(site), [site.ids["poison"]], "a later setup keeps it, and it follows a requeue but not a failure")
    if not site.source.is_table:
        site.set_up("--on-death", "fail")
        site.hold("third", "single").kill()
        site.await_state("single", "failed")
        site.same(resets(site)[1:], [site.ids["single"]], "unless the queue never requeues")


@scenario(ci=["oban_no_trigger"], no_watcher=True)
def statement_follows_a_presumption(site):
    site.supervise(attach=("--then", statement(site)))
    presumption.hold(site, "witness", "kept")
    presumption.hold(site, "victim", "lost", host=presumption.ELSEWHERE).vanish()
    site.await_state("lost", "waiting")
    site.same(resets(site), [site.ids["lost"]], "it runs for the presumed worker's job alone")


@scenario(only("solid_queue", because="no other library names the process of a job"), no_watcher=True)
def statement_follows_a_dead_child(site):
    site.supervise(attach=("--then", statement(site) + " UNION ALL SELECT job.arguments, 'of solid_queue_jobs'"))
    site.add("lost", "kept")
    pool = pools.start_pool(site, 2)
    pools.kill_children(site, pool, pools.pid_of(site, "lost"))
    until(lambda: len(site.starts("lost")) == 2, "the job to run again")
    site.same(site.sql("SELECT job_id FROM resets"), [(site.ids["lost"],), ("lost",)], "it runs for that child's job alone")
