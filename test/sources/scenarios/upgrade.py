"""A source upgrades in place while its jobs run."""

from release import build_cli
from suite import only, only_tables, scenario
from suite.sessions import SessionWorker


@scenario(only_tables, extended=True)
def attached_table(site):
    site.execute(build_cli("dcc9155"), "attach", *site.source.attach_options, "--install-only", "--yes")
    site.add("first", "before", "shared", "after")
    worker, other = SessionWorker(site), SessionWorker(site)
    worker.take("first")
    worker.finish("first")
    worker.take("before")
    worker.take("shared")
    other.take_over("shared")
    site.supervise(attach=("--max-deaths", "4"))
    worker.edit("before")
    worker.take("after")
    worker.die()
    for job in ("before", "after"):
        site.await_state(job, "waiting")
    site.same(site.state("shared"), "running", "records and open sessions carry over, and a second holder still protects its job")


@scenario(only("supervise", because="the check is the same in both modes"))
def attach_commits_during_a_check(site):
    """The check's snapshot still has the functions that the attach has replaced."""
    site.supervise()
    site.hold("worker", "job")
    site.hold("second", "other")
    reader = site.connect()
    reader.rows("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1")
    site.attach("--max-deaths", "4")
    site.ok(reader.value(f"SELECT {site.own('intact')}(true)"), "the check reports no damage")
    site.same(reader.value(f"SELECT count(*) FROM {site.own('source')}"), 2, "the source lists both jobs")
    reader.rows("COMMIT")
