"""A source upgrades in place while its jobs run."""

import shutil
from pathlib import Path

from release import build_cli, output
from suite import in_old_releases, needs_cli, needs_failed_state, needs_slots, only, only_tables, scenario, until
from suite.sessions import SessionWorker
from tap import ROOT
from wrapped import PROGRAM

from scenarios import spread


@scenario(needs_cli("dcc9155"), only_tables, in_old_releases, extended=True)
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


def is_preset_of_wrappers(source, mode):
    if "--preset" not in source.attach_options:
        return "the source has no preset file"
    return None if mode == "no_watcher" else "the files are the same in every mode"


def program_with_preset_of(commit, site):
    """A copy of the CLI, which reads this release's files for the source's preset."""
    program, share = site.folder / "bin/ql3", site.folder / "share/ql3"
    program.parent.mkdir()
    shutil.copy(PROGRAM, program)
    shutil.copytree(Path(ROOT, "queues"), share / "queues")
    for name in output("git", "-C", ROOT, "ls-tree", "-r", "--name-only", commit, "queues").split():
        if Path(name).stem in (site.source.preset, f"{site.source.preset}-column"):
            (share / name).write_text(output("git", "-C", ROOT, "show", f"{commit}:{name}"))
    return program


@scenario(is_preset_of_wrappers, needs_failed_state, ci=["pgqueuer"], no_watcher=True)
def preset_written_for_a_release(site):
    """The presets of 1.7.0 stand for those that users have written."""
    program = program_with_preset_of("1dddebd2", site)
    site.execute(program, "attach", *site.source.attach_options, "--max-deaths", "2", "--install-only", "--yes")
    site.execute(program, "setup", "--yes")
    site.stand_by()
    site.hold("survivor", "kept")
    site.hold("first", "bad").kill()
    site.await_state("bad", "waiting")
    if site.source.is_table:
        site.sql(f"CREATE OR REPLACE FUNCTION {site.own('crash_delay')}(deaths integer) RETURNS interval LANGUAGE sql AS $$ SELECT interval '0' $$")
    site.hold("second", "bad").kill()
    site.await_state("bad", "failed")
    site.same([site.starts("bad"), site.starts("kept"), site.state("kept")], [["first", "second"], ["survivor"], "running"],
              "it requeues a dead worker's job, and fails it at the limit")
    site.has(site.execute(program, "explain", "--", site.kind, site.ids["bad"]), "To retry it", "ql3 explain knows of the failure")
    if site.kind == "pgqueuer":
        site.same(site.sql("SELECT job_id::text FROM pgqueuer_log WHERE status = 'failed'"), [(site.ids["bad"],)], "its log_failure is called")


def spreads_its_crash_delay(source, mode):
    if not source.is_table or source.kind in spread.STARTS:
        return "its spread counts from the requeue"
    return None if mode == "no_watcher" else "the source computes the delay for every mode"


@scenario(needs_cli("1dddebd2"), needs_slots, spread.has_spread, spreads_its_crash_delay, no_watcher=True, extended=True)
def spread_begins_at_the_upgrade(site):
    """With 1.7.0, a job may have waited for its turn for longer than the spread lasts."""
    released = build_cli("1dddebd2")
    site.execute(released, "attach", *site.source.attach_options, *spread.LIMIT, "--install-only", "--yes")
    site.execute(released, "setup", "--yes")
    site.stand_by(program=released)
    site.hold("survivor", "kept")
    spread.die_once(site, *spread.JOBS)
    site.hold("second", *spread.JOBS).kill()
    until(lambda: "waiting" in map(site.state, spread.JOBS), "the first turn")
    site.execute(released, "pause", site.kind, "--reason", "the test reads the delays")
    upgraded_at = site.db.value("SELECT now()")
    site.set_up()
    spread.control_delays(site, "0", "0")
    site.same(site.sql(f"SELECT due_at >= %(time)s FROM {site.own('delay_ends')}()", time=upgraded_at), [(True,)] * 2,
              "the offsets of the two other jobs count from the upgrade")
    site.ql3("resume", site.kind, "--reason", "they are read")
    until(lambda: all(site.state(job) == "waiting" for job in spread.JOBS), "all jobs to be back, although none has ended")
    site.same([site.state("kept"), site.starts("kept")], ["running", ["survivor"]], "the live job is left alone")
