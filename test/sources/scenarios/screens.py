"""The screens agree with the facts, and their commands work in the order in which they are printed."""

import re
import shlex
import signal
from urllib.parse import urlencode

from page_user import PageUser
from suite import PROGRAM, only, scenario
from tap import DEADLINE
from wrapped import dsn_of, until

from scenarios.fates import STATES
from scenarios.stops import QUICK

MAILS = ("--table", "a_mails", "--running", "status = 'running'", "--requeue", "status = 'queued'")


def findings(site, check):
    return [each for each in site.json("doctor", codes=(0, 1))["findings"] if each["check"] == check]


def run_printed(site, text):
    words = shlex.split(re.search(r"\bql3 (.*)", text)[1])
    return site.ql3(*words, *["--yes"] * (words[0] == "requeue"))


@scenario(no_watcher=True, ci=("tasks",))
def park_outlives_its_run(site):
    site.supervise()
    site.hold("first", "short")
    site.hold("second", "long")
    for job in "short", "long":
        site.ql3("park", site.kind, site.ids[job], "--reason", f"let the {job} run finish")
    site.same(findings(site, "park_outlived"), [], "the park of a running job has not outlived it")
    site.finish("short")
    [found] = until(lambda: findings(site, "park_outlived"), "the finding")
    site.has(found["text"], "let the short run finish", "ql3 doctor shows the park of the job that has ended")
    until(lambda: "let the short run finish" in site.ql3("status"), "the park in ql3 status")
    run_printed(site, found["fix"])
    site.same([findings(site, "park_outlived"), len(findings(site, "parked"))], [[], 1], "its remedy ends only that park")
    site.ql3("release", site.kind, site.ids["long"], "--reason", "it is healthy")


@scenario(no_watcher=True, ci=("tasks",))
def resume_precedes_a_requeue(site):
    site.supervise()
    site.hold("survivor", "kept")
    victim = site.hold("victim", "lost")
    site.ql3("pause", site.kind, "--reason", "an inquiry")
    victim.kill()
    refusal = site.ql3("requeue", site.kind, site.ids["lost"], "--force", "--yes", "--reason", "it is dead", codes=(1,))
    site.has(refusal, f"ql3 resume {site.kind}", "a rejected requeue names the resume")
    site.ok("ql3 requeue" not in site.ql3("doctor", codes=(1,)) + site.ql3("status"), "doctor and status print no requeue")
    run_printed(site, re.search(r"^  ql3 .*", site.ql3("explain", site.kind, site.ids["lost"]), re.M)[0])
    site.await_state("lost", "waiting")
    site.same(site.starts("kept"), ["survivor"], "the first command of ql3 explain recovers the dead worker's job, and no other")


@scenario(only("tasks", because="the selection does not depend on the source"), no_watcher=True, extended=True)
def park_all_names_what_it_leaves(site):
    site.add("stuck")
    site.db.rows("UPDATE tasks SET status = 'running'")
    site.supervise()

    def is_parked_by_advice():
        said = site.ql3("park", site.kind, "--all", "--state", "resolved", "--reason", "an inquiry", "--yes")
        site.ql3("park", site.kind, "--all", *re.search(r"(--state \w+) selects", said)[1].split(), "--reason", "an inquiry", "--yes", codes=(0, 1))
        return site.json("status")["jobs"][0]["parked"] == 1

    site.ok(until(is_parked_by_advice, "the park"), "the option that it prints selects the job")
    site.ql3("requeue", site.kind, site.ids["stuck"], "--force", "--reason", "it is dead", "--yes")
    site.has(site.ql3("detach", "task", "--yes", codes=(3,)), "These kinds are set up: tasks.", "a detach of an unknown kind lists the kinds")


@scenario(only("no_watcher", because="the workers are read in the same way in every mode"), no_watcher=True, extended=True)
def worker_is_under_its_own_queue(site):
    site.set_up()
    site.db.rows("CREATE TABLE a_mails (id int PRIMARY KEY, status text)")
    site.ql3("setup", "--yes", *MAILS)
    busy, idle = site.hold("busy", "job"), site.stand_by()

    def kinds_of(worker):
        return {each["kind"] for each in site.json("doctor", codes=(0, 1))["findings"] if (each["subject"] or "").endswith(f":{worker.pid}")}

    site.same(until(lambda: kinds_of(busy), "the busy worker"), {site.kind}, "a worker is under the queue whose job it took")
    site.same(until(lambda: kinds_of(idle), "the idle worker"), {None}, "one that took no job is under none")


@scenario(only("watch", because="only a watcher keeps healthy jobs out of its control database"), ci=("tasks",))
def healthy_jobs_beside_a_watcher(site):
    watcher = site.supervise()
    site.hold("first", "one")
    site.hold("second", "two")
    status = until(lambda: (seen := site.json("status"))["jobs"][0]["alive"] == 2 and seen, "two live jobs")
    site.same([each["alive"] for each in status["kinds"]], [2], "both counts of ql3 status have the healthy jobs")
    watcher.send_signal(signal.SIGSTOP)
    try:
        site.hold("third", "three")
        said = site.ql3("explain", site.kind, site.ids["three"])
    finally:
        watcher.send_signal(signal.SIGCONT)
    site.ok("cannot be checked" in said and "does not list" not in said, "without the watcher's response, a running job has not ended", said)


@scenario(only("no_watcher", because="the profiles govern the extension"), only("tasks", "river", because="the login is checked first"),
          no_watcher=True, extended=True)
def other_login_is_told_the_role(site):
    site.set_up()
    site.hold("worker", "job")
    site.admin.rows(f"CREATE ROLE staff_{site.database} LOGIN; GRANT ALL ON {site.source.table} TO staff_{site.database}")
    job = (site.kind, site.ids["job"])
    for role in f"staff_{site.database}", "postgres":
        for words in (["doctor"], ["status"], ["workers"], ["audit"], ["explain", *job], ["requeue", *job, "--reason", "r", "--yes"],
                      ["pause", site.kind, "--reason", "r"], ["setup", "--yes"], ["setup", "--kind", site.kind, "--max-deaths", "2", "--yes"],
                      *[["detach", site.kind, "--yes"]] * (role != "postgres")):
            said = site.ql3(*words, codes=(0,) if words == ["status"] else (1, 2, 3), QL3_DSN=dsn_of(site.server, role, site.database))
            site.has(said.lower(), 'as role "app"', f"{' '.join(words[:2])} as {role.partition('_')[0]}")


@scenario(no_watcher=True, extended=True)
def actions_of_the_page(site):
    site.supervise(attach=("--max-deaths", "1"))
    process = site.start(PROGRAM, "web", "--listen", "127.0.0.1:0", "--allow-actions")
    user = PageUser(until(lambda: re.search(r"http://\S+token=\w{64}", process.output()), "the login link")[0])

    def page_of(job):
        return user.open("/job?" + urlencode({"kind": site.kind, "id": site.ids[job]}))

    def act(job, button, **typed):
        """Submits the form, and compares the job's fate with what the form has shown."""
        page_of(job)
        user.press(button)
        [fate] = user.fates()
        said = user.submit(**typed)
        site.ok("Nothing was changed" not in said, f"{button} acts", said)
        if STATES[fate] != "running":
            until(lambda: site.state(job) != "running", f"the fate of {job}")
        site.same(site.state(job), STATES[fate], f"{button}: the form has shown {fate}")
        (site.folder / f"{job}.finish").touch()

    if site.source.is_table:
        first = site.hold("first", "finished")
        site.finish("finished")
        first.kill()
    victim = site.hold("victim", "parked")
    page_of("parked")
    user.press("Park")
    site.has(user.submit(), "Done: parked", "Park")
    victim.kill()
    until(lambda: "its worker is dead" in page_of("parked"), "the death on the job's page")
    site.same(user.headline()[0], site.ql3("status").partition(" (server")[0], "the page has the headline of ql3 status")
    act("parked", "Release")

    hung = site.hold("hung", "stopped", options=QUICK)
    site.await_renewal(hung)
    act("stopped", "Stop worker", grace="0s")
    hung.wait(DEADLINE)

    gone = site.hold("gone", "requeued")
    gone.vanish()
    act("requeued", "Requeue", force="yes")
