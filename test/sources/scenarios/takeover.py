"""A watcher takes a queue from the wrappers only when it is ready for its first check."""

import socket

from suite import only, scenario


@scenario(only("no_watcher", because="a supervisor has the queue already"), only("tasks", because="this rule does not depend on the source"),
          no_watcher=True)
def failed_watcher_takes_nothing(site):
    site.set_up()
    victim = site.hold("victim", "lost")
    site.hold("survivor", "kept")

    def fails(cause, *options, **environment):
        site.ql3("watch", "--yes", *options, codes=(1, 2, 3, 4), **environment)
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
