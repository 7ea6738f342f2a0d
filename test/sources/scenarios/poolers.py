"""Poolers that replace application_name, as Supavisor does."""

import socket

from suite import only, scenario, until
from suite.sessions import SessionWorker
from tcp_proxy import TcpProxy
from wrapped import start_pooler

from scenarios.names import TAKE


def renaming_pooler(site):
    """The URL of PgBouncer in transaction mode, behind a proxy that replaces the names of wrappers and workers."""
    with socket.create_server(("127.0.0.1", 0)) as free:
        port = free.getsockname()[1]
    proxy = TcpProxy(start_pooler(site.server, add_host=False, user="app", tcp=port))
    proxy.rewrite = (b"application_name\0ql3", b"application_name\0Sup")
    url = f"postgresql://app@127.0.0.1:{proxy.port}/{site.database}"
    return {"DATABASE_URL": url, "QL3_DSN": url}


@scenario(only("river_no_trigger", because="the test needs a real library that works in transaction mode"))
def name_is_replaced(site):
    site.supervise()
    pooled = renaming_pooler(site)
    victim = site.hold("victim", "lost", options=("--presume-dead", "60s"), **pooled)
    site.hold("survivor", "kept", options=("--presume-dead", "60s"), **pooled)
    site.same(site.admin.value("SELECT count(*) FROM pg_stat_activity WHERE datname = %s AND application_name ~ '^ql3(:| run)'",
                               site.database), 0, "no session has a tag")
    victim.expect("is protected")
    site.ok("warning" not in victim.output(), "the wrapper has no complaint", victim.output())
    victim.kill()
    site.await_state("lost", "waiting")
    site.hold("spare", "lost", **pooled)
    site.finish("lost", "kept")
    site.same((site.starts("lost"), site.starts("kept")), (["victim", "spare"], ["survivor"]), "only the dead worker's job runs again")


@scenario(only("river", because="the test needs a real library that works in transaction mode"), extended=True)
def remedy_is_named(site):
    site.supervise()
    worker = site.hold("worker", "job", host="elsewhere", **renaming_pooler(site))
    site.ok(worker.expect("put QL3_WORKER in its name"), "the wrapper names the remedy")
    site.has(site.ql3("doctor", codes=(1,)), "--no-trigger", "so does ql3 doctor")


@scenario(only("oban", "river", "tasks", because="the test takes jobs in SQL, and lacks this source's statement"), ci=["river"])
def supavisor_session(site):
    """The sessions do what Supavisor 2.9.7 does with its connections to the server."""
    def take(session, job, tag=None):
        if tag:
            session.rows("SELECT set_config('application_name', %s, false)", f"Supavisor - {tag}")
        statement = TAKE[site.kind].replace(", locked_by = %(name)s, locked_at = now()", "")
        with session.connection.cursor() as cursor:
            cursor.execute(f"{statement} WHERE id = %(id)s", {"name": "web", "id": site.ids[job]})

    site.supervise()
    site.add("first", "second", "next_client", "other_pooler")
    worker = SessionWorker(site)
    session, other = site.connect(application_name="Supavisor"), site.connect()
    take(session, "first", worker.tag)
    take(session, "second")
    session.rows("DISCARD ALL")
    take(session, "next_client")
    take(other, "other_pooler", worker.tag)
    site.same(other.value("SHOW application_name"), f"Supavisor - {worker.tag}", "a name that another pooler may have left is not changed")
    site.same([site.listed(job, "incarnation_state")[0] for job in site.ids], ["running", "running", None, None],
              "the tag counts only for its own client of Supavisor")
    worker.die()
    site.ok(until(lambda: site.state("first") == site.state("second") == "waiting", "the requeues"), "whose jobs are recovered")
