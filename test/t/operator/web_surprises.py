"""Every login gets a page, and no action does more than it has shown. Each case takes a server, and a class such as PageUser."""

import hashlib
import re

from lone_file import FAIL, OWN, TASKS, LoneFile, TaggedWorker
from tap import has, ok, same
from terminal import answers_after
from web_tasks import follow_every_link
from wrapped import PROGRAM

MAILS = "CREATE TABLE mails (LIKE tasks INCLUDING ALL); INSERT INTO mails VALUES ('first', 'queued'), ('second', 'queued'), ('third', 'queued')"


def status_headline(site, **environment):
    return site.ql3("status", **environment).partition(" (server")[0]


def strangers(server, user_of):
    with LoneFile(server, "stuck") as site:
        site.ql3("setup", "--yes", *TASKS)
        for attributes in ("", "IN ROLE pg_read_all_data"):
            login = {"DATABASE_URL": site.url_as("stranger", attributes)}
            user = user_of(site.web(**login))
            same([user.headline(), status_headline(site, **login)], [("This login cannot read queue tasks", False), "This login cannot read queue tasks"],
                 f"a login {attributes or 'without privileges'} gets a page and a status that name the queue")
            for path in ("/", "/jobs", "/workers", "/search?q=stuck", "/job?kind=tasks&id=stuck"):
                has(user.open(path), 'as role "app"', f"{path} names the role")
            for words, code in ((["status", "--check"], 1), (["status", "--check", "--own-queues"], 1), (["workers"], 1), (["ready"], 3), (["top", "--once"], 0)):
                has(site.ql3(*words, codes=(code,), **login), "tasks", f"so does ql3 {' '.join(words)}")


def owner_without_a_profile(server, user_of):
    with LoneFile(server) as site:
        site.admin.rows("CREATE EXTENSION ql3")
        site.ql3("setup", "--yes", *TASKS)
        site.work("busy")
        user = user_of(site.web())
        text, is_green = user.headline()
        ok(not is_green and all(re.fullmatch("No job has a dead worker; .*; this login cannot see the dispatches", each)
                                for each in (text, status_headline(site))), "the owner sees its queue, and what it cannot see", text)
        same(follow_every_link(lambda path: (user.open(path), user.status, user.page)[1:])[0], [], "every link works")
        has(user.open("/dispatches"), "cannot see the dispatches", "the dispatches are not said to be missing")
        for words, code in ((["doctor"], 1), (["doctor", "--own-queues"], 0), (["status", "--check"], 1), (["status", "--check", "--own-queues"], 0),
                            (["workers"], 1), (["ready"], 3), (["audit"], 1)):
            has(site.ql3(*words, codes=(code,)), "cannot see the extension's jobs and dispatches", f"ql3 {' '.join(words)} names the rest")
        site.ql3("pause", "--all", "--reason", "it would miss the extension's kinds", codes=(3,))
        user.open("/job?kind=tasks&id=busy")
        user.press("Park")
        has(user.submit(), "Done: parked", "it can act on its queue")
        site.ql3("release", "tasks", "busy", "--reason", "r")
        site.db.rows(MAILS)
        site.ql3("attach", "--yes", "--table", "mails", *TASKS[2:], QL3_DSN=site.url_as("administrator", "SUPERUSER"))
        has(site.ql3("status", "--check", "--own-queues", codes=(1,)), "mails: this login cannot check its jobs",
            "its own queue that the extension recovers does not pass unseen")


def one_headline(server, user_of):
    with LoneFile(server, "stuck") as site:
        site.ql3("setup", "--yes", *TASKS)
        site.ql3("requeue", "tasks", "stuck", "--reason", "r", "--yes")
        user = user_of(site.web())
        for cause, statement, expected in (
                ("a healthy queue", "SELECT", "No job is running"),
                ("a job that no worker fetches", f"UPDATE {OWN}_deaths SET died_at = died_at - interval '6 min'", "1 item needs attention"),
                ("a broken option", "ALTER TABLE tasks ADD CHECK (status <> 'queued') NOT VALID", None)):
            site.db.rows(statement)
            text = user.headline()[0]
            same([status_headline(site), text], [expected or text] * 2, f"{cause} has one headline")
            site.ql3("status", "--check")


def releases(server, user_of):
    with LoneFile(server) as site:
        site.ql3("setup", "--yes", *TASKS, *FAIL, "--fail-when", "id ~ 'last'")
        worker = TaggedWorker(site, "last", "last2", "early")
        for job in ("last", "last2", "early"):
            site.ql3("park", "tasks", job, "--reason", "an inquiry")
        user = user_of(site.web())
        user.open("/job?kind=tasks&id=last")
        has(user.press("Release"), "if its worker dies, it fails", "the release of a live worker's job")
        ok("fails" not in site.ql3("release", "tasks", "last", "--reason", "r", "--dry-run"), "gets no warning from the command")
        worker.die()
        warning = "its worker is dead, so it fails, because it has no attempt left"
        has(user.submit(), "Nothing was changed", "a form from before the death")
        said = user.open("/job?kind=tasks&id=last") + site.ql3("explain", "tasks", "last")
        same([said.count("its worker is dead"), said.count("If you requeue or release it, it fails")], [2, 2], "the job's page and ql3 explain")
        for operand in ("last", "--all"):
            said = site.ql3("release", "tasks", operand, "--reason", "r", "--dry-run")
            ok(f"job last: {warning}" in said and "job early:" not in said, f"ql3 release {operand} warns of the job that fails", said)
        has(user.press("Release"), warning, "and so does the form")
        has(user.submit(), "Done: released", "a form that has shown the fate acts")
        same(answers_after([lambda: None], [PROGRAM, "release", "tasks", "last2", "--reason", "r", "--dsn", site.url]), 0, "a person is asked")
        site.ql3("pause", "tasks", "--reason", "r")
        site.ql3("release", "tasks", "early", "--reason", "r")
        user.open("/?still=1")
        user.press("Resume")
        same(user.fates(), ["fails"] * 2, "a resume lists the jobs that it ends")
        user.submit()
        site.work("next")
        ok(site.await_status("last", "failed") and site.await_status("early", "queued"), "the jobs meet those fates")

        site.delay("crashing")
        user.open("/jobs?state=delayed&all=1")
        said = user.press("Release")
        ok("crash delay" in said and not user.has_form(), "a job in its crash delay gets no offer", said)
        has(site.ql3("release", "tasks", "crashing", "--reason", "r", "--dry-run", codes=(1,)), "crash delay", "nor from the command")
        ok("Release" not in user.open("/job?kind=tasks&id=next"), "a job that is not parked has no such button")


def other_jobs(server, user_of):
    with LoneFile(server) as site:
        site.db.rows(MAILS)
        site.ql3("setup", "--yes", *TASKS)
        site.ql3("setup", "--yes", "--table", "mails", *TASKS[2:4], *FAIL)
        site.finish_jobs("tasks", "mails")
        site.work("hung")
        session = site.session_of("hung")

        def take(table, job):
            site.db.rows(f"INSERT INTO {table} VALUES (%s, 'queued') ON CONFLICT DO NOTHING", job)
            session.rows(f"UPDATE {table} SET status = 'running' WHERE id = %s", job)

        user = user_of(site.web())
        user.open("/job?kind=tasks&id=hung")
        has(user.press("Stop worker"), "no other job", "the form of a stop")
        take("mails", "first")
        said = user.submit()
        same(["mails first it fails" in " ".join(said.split()), user.has_form(), site.db.value(f"SELECT count(*) FROM {OWN}_stops")], [True, True, 0],
             "is shown again once the worker has a job that would fail")

        user.open("/jobs?all=1")
        said = user.press("Requeue")
        same([said.count("will be stopped"), "has no other job" in said], [1, True], "a worker whose jobs of two queues are selected appears once")

        for job, option in (("second", "--force"), ("third", "--stop-worker")):
            command = [PROGRAM, "requeue", "tasks", "hung", option, "--reason", "r", "--dsn", site.url]
            same([answers_after([lambda job=job: take("mails", job), lambda: "n"], command), site.status("hung")], [0, "running"],
                 f"ql3 requeue {option} asks again")

        user.open("/job?kind=tasks&id=hung")
        user.press("Stop worker")
        take("tasks", "harmless")
        has(user.submit(), "Stop requested", "a new job that runs again does not hold the form up")


def long_keys(server, user_of):
    keys = ["k" * 200, "k" * 250, "é" * 300]
    with LoneFile(server, *keys) as site:
        site.ql3("setup", "--yes", *TASKS)
        user = user_of(site.web())
        for key, job in zip(keys, [keys[0], *(hashlib.sha256(each.encode()).hexdigest() for each in keys[1:])], strict=True):
            said = user.open(f"/search?q={key.replace('é', '%C3%A9')}") + site.ql3("explain", "tasks", key)
            same(said.count(f"Job {job} is unknown"), 2, f"a key of {len(key.encode())} bytes finds its job")
        site.ql3("park", "tasks", keys[1], "--reason", "r")
        site.ql3("requeue", "tasks", keys[1], "--reason", "r", "--yes")
        site.db.rows("UPDATE tasks SET status = 'done' WHERE id = %s", keys[2])
        same([site.status(each) for each in keys], ["running", "queued", "done"], "the commands take the key")
        has(user.open(f"/search?q={'%C3%A9' * 300}"), "status is done", "a finished job is found too")
        has(user.open(f"/search?q={'k' * 251}"), "Nothing matches", "a key that no job has")


CASES = (strangers, owner_without_a_profile, one_headline, releases, other_jobs, long_keys)
