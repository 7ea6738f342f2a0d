"""A source that release 1.2.0 has attached upgrades in place while its jobs run."""

from release import build_cli
from suite import only_tables, scenario
from suite.sessions import SessionWorker


@scenario(only_tables)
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
