"""A watcher takes a queue from the wrappers only with --take-over, and only when it is ready for its first check."""

import socket

from suite import PROGRAM, only, scenario


@scenario(only("no_watcher", because="a supervisor has the queue already"), only("tasks", because="this rule does not depend on the source"),
          no_watcher=True)
def failed_watcher_takes_nothing(site):
    site.set_up()
    victim = site.hold("victim", "lost")
    site.hold("survivor", "kept")

    def fails(cause, *options, **environment):
        site.ql3("watch", "--yes", "--take-over", *options, codes=(1, 2, 3, 4), **environment)
        site.same(site.db.value(f"SELECT count(*) FROM {site.own('recovery')}"), 1, f"the wrappers keep the queue after {cause}")

    with socket.create_server(("127.0.0.1", 0)) as taken:
        metrics = ("--metrics", f"127.0.0.1:{taken.getsockname()[1]}")
        fails("missing server programs", QL3_POSTGRES_BIN="/nonexistent")
        fails("an unreachable control database", "--control", f"host={site.folder}/none")
        fails("a port in use", *metrics)
        site.admin.rows("CREATE EXTENSION ql3; SELECT ql3.ql3_grant('app', unnest('{runtime,observer,operator}'::text[]))")
        fails("a port in use, beside the extension", *metrics)
        fails("a mistyped probe, beside the extension", "--probe", "proces:")
    victim.kill()
    site.await_state("lost", "waiting")
    site.same([site.state("kept"), site.starts("kept")], ["running", ["survivor"]], "they recover the dead worker's job, and no other")


@scenario(only("no_watcher", because="a supervisor has the queue already"), only("tasks", because="this rule does not depend on the source"),
          no_watcher=True)
def takeover_needs_its_option(site):
    site.set_up()
    victim = site.hold("victim", "lost")
    site.hold("survivor", "kept")
    other = ("--table", "others", "--running", "status = 'running'", "--requeue", "status = 'queued'")
    site.db.rows("CREATE TABLE others (id integer PRIMARY KEY, status text)")

    def state():
        return site.admin.rows(f"SELECT (SELECT count(*) FROM {site.own('recovery')}), array_agg(xmin::text ORDER BY oid) FROM pg_proc")

    def refuses(*options):
        before = state()
        said = site.ql3("watch", "--yes", *options, codes=(2,))
        site.ok("--take-over" in said and "--report-only" in said and state() == before, f"ql3 watch --yes {' '.join(options)} changes nothing", said)

    for options in (), ("--wait",), ("--once",), ("--max-deaths", "9"), ("--kind", site.kind), other:
        refuses(*options)
    site.ql3("watch", "--yes", "--once", "--kind", "others", *other)
    site.ql3("detach", "others", "--yes")
    site.admin.rows("CREATE EXTENSION ql3; SELECT ql3.ql3_grant('app', unnest('{runtime,observer,operator}'::text[]))")
    refuses()
    refuses("--table", "tasks", "--max-deaths", "9")
    site.ql3("watch", "--yes", "--once", *other, codes=(0, 1))
    site.ql3("detach", "others", "--yes")
    site.same(state()[0][0], 1, "the watcher of another queue needs no option, and the wrappers keep this one")

    for options in ("--take-over",), ():
        watcher = site.start(PROGRAM, "watch", "--yes", *options)
        watcher.expect("supervising as")
        site.same(state()[0][0], 0, f"ql3 watch --yes {' '.join(options)} has the queue")
        if options:
            watcher.terminate()
            watcher.wait()
    site.outcome.supervisors[:] = [watcher]
    victim.kill()
    site.await_state("lost", "waiting")
    site.same([site.state("kept"), site.starts("kept")], ["running", ["survivor"]], "it recovers the dead worker's job, and no other")
