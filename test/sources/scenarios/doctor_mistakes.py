"""ql3 doctor names each mistake of a real worker's setup and its fix, and passes once the fix is applied."""

import itertools
import socket

from suite import only, scenario, until
from tap import DEADLINE
from wrapped import Session, dsn_of, start_pooler

PRESUME = ("--presume-dead", "60s")
real_libraries = only("pg_boss", "procrastinate", because="test/t/operator/doctor has these mistakes without a library")
numbers = itertools.count()


def failures(site):
    findings = site.json("doctor", codes=(0, 1))["findings"]
    return {each["check"]: each["fix"] for each in findings if each["level"] == "fail"}


def run_short_job(site, **environment):
    job = f"short{next(numbers)}"
    site.add(job)
    (site.folder / f"{job}.finish").touch()
    worker = site.work(job, *PRESUME, host="elsewhere", **environment)
    site.await_state(job, "done")
    return worker


def start(site):
    site.supervise()
    until(lambda: not failures(site), "the watcher's first report")


def expect_failure(site, check, fix):
    found = failures(site)
    site.ok(list(found) == [check] and fix in found[check], f"{check} is named at once, with its fix", found)


def expect_correction(site, **environment):
    run_short_job(site, **environment)
    site.ok(until(lambda: not failures(site), "the correction", pause=0.5), "it passes with the fix")


@scenario(real_libraries)
def worker_has_another_role(site):
    start(site)
    role = f"{site.database}_worker"
    site.admin.rows(f"CREATE USER {role} IN ROLE app")
    url = site.environment["DATABASE_URL"].replace("//app@", f"//{role}@")
    worker = run_short_job(site, DATABASE_URL=url)
    expect_failure(site, "other_role", "QL3_DSN")
    worker.kill()
    expect_correction(site, DATABASE_URL=url, QL3_DSN=url)


@scenario(real_libraries, extended=True)
def pooler_hides_the_tag(site):
    start(site)
    with socket.create_server(("127.0.0.1", 0)) as free:
        port = free.getsockname()[1]
    pooler = start_pooler(site.server, add_host=False, user="app", tcp=port)
    url = f"postgresql://app@127.0.0.1:{port}/{site.database}"
    worker = run_short_job(site, DATABASE_URL=url, QL3_DSN=url)
    expect_failure(site, "pooler_hides_tag", "application_name_add_host")
    worker.kill()
    Session(dsn_of(pooler, database="pgbouncer")).rows("SET application_name_add_host = 1")
    expect_correction(site, DATABASE_URL=url, QL3_DSN=url)
    pooler.end()


@scenario(only("procrastinate", because="library_replaces_the_tag covers pg-boss, and test/t/operator/doctor the others"), extended=True)
def url_replaces_the_tag(site):
    start(site)
    url = site.environment["DATABASE_URL"] + "?application_name=mailer"
    worker = run_short_job(site, DATABASE_URL=url)
    expect_failure(site, "tag_overridden", "--tag-url")
    worker.kill()
    expect_correction(site)


@scenario(real_libraries, extended=True)
def preset_is_damaged_or_unwatched(site):
    start(site)
    run_short_job(site)
    site.supervisor.terminate()
    site.supervisor.wait(DEADLINE)
    site.ok(until(lambda: "no_watcher" in failures(site), "the missing watcher", pause=0.5), "a stopped watcher is named")
    site.db.rows(f"ALTER TABLE {site.source.table} DISABLE TRIGGER ql3_taken")
    site.has(failures(site).get("preset_damaged", ""), f"ql3 setup --kind {site.kind}", "a disabled trigger is named at once, with its fix")
    site.supervise()
    site.ok(until(lambda: not failures(site), "the correction", pause=0.5), "it passes with the fixes")
