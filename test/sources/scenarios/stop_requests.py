"""Recovery of stuck jobs through the CLI, the web page and --max-runtime."""

import re

from incident import Visitor
from suite import only, scenario, until
from tap import DEADLINE
from wrapped import PROGRAM

from scenarios.stops import PATIENT

in_procrastinate = only("procrastinate", because="stops.py has the parts that depend on the source")
# Procrastinate gives up after one failed write, and takes other jobs. The sequence counts the failures.
LOSE_COMPLETION = """
CREATE SEQUENCE completions;
CREATE FUNCTION lose() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
  IF nextval('completions') = 1 THEN RAISE 'the write is lost'; END IF;
  RETURN NEW;
END $$;
CREATE TRIGGER lose BEFORE UPDATE ON procrastinate_jobs FOR EACH ROW WHEN (NEW.status = 'succeeded') EXECUTE FUNCTION lose()"""


def visit(site):
    process = site.start(PROGRAM, "web", "--listen", "127.0.0.1:0", "--allow-actions")
    return Visitor(until(lambda: re.search(r"http://\S+token=\w{64}", process.output()), "the login link")[0])


def by_command(site, job, grace):
    command = site.stop_worker(job, grace)
    site.same([command.wait(DEADLINE), f"{site.ids[job]} requeued\n" in command.output()], [0, True], "the command requeues the job")


def by_page(site, name, grace):
    job = site.ids[name]
    web = visit(site)
    shown = re.search(r'name="job" value="(\S+)"', web.get("/job", kind=site.kind, id=job)[1])[1]
    form = {"action": "stop", "kind": site.kind, "job": shown}
    site.has(web.post("/confirm", form)[1], "The worker has no other job", "the page asks first")
    site.same([web.post("/act", form | change)[0] for change in (
        {"reason": " "}, {"reason": "r", "grace": "soon"}, {"reason": "r", "job": f"0123456789abcdef:{job}"})], [400, 400, 409],
        "it rejects a blank reason, an invalid grace period and another attempt")
    site.has(web.post("/act", form | {"reason": "it hangs", "grace": grace})[1], "Stop requested", "it requests the stop")


def recover(site, stop):
    site.add("lost")
    site.db.rows(LOSE_COMPLETION)
    site.supervise()
    first = site.work("a", *PATIENT)
    site.await_start("a", "lost")
    site.await_renewal(first)
    (site.folder / "lost.finish").touch()
    first.expect("the write is lost")
    second = site.work("b", *PATIENT)
    stop(site, "lost", "10m")
    site.same(first.wait(DEADLINE), 143, "the wrapper's status is not 0, although the worker's is")
    site.await_state("lost", "done")
    until(lambda: "b" in site.runs("lost.done"), "the second run")
    site.same(site.runs("lost.done"), ["a", "b"], "a job whose completion was lost runs again")

    site.add("hung")
    site.await_start("b", "hung")
    site.await_renewal(second)
    site.work("c", *PATIENT)
    stop(site, "hung", "500ms")
    site.await_start("c", "hung")
    site.same([site.runs("hung"), second.wait(DEADLINE)], [["b", "c"], 137], "a hung job runs again, without an overlap")


@scenario(in_procrastinate)
def command_line(site):
    recover(site, by_command)


@scenario(in_procrastinate, extended=True)
def web_page(site):
    recover(site, by_page)


@scenario(in_procrastinate, extended=True)
def max_runtime(site):
    (job,) = site.add("slow")
    limit = ("--max-runtime", "1s")
    watcher = site.supervise(*limit) if site.mode == "watch" else site.supervise(attach=limit)
    site.ql3("pause", site.kind, "--reason", "maintenance")
    worker = site.work("a", *PATIENT)
    site.await_start("a", "slow")
    site.await_renewal(worker)
    until(lambda: site.db.value(f"SELECT started_at < now() - interval '4 s' FROM {site.own('source')}"), "the overrun")
    site.same(site.db.rows(f"SELECT 1 FROM {site.own('stops')}"), [], "no worker is stopped during a pause")
    site.ql3("resume", site.kind, "--reason", "done")
    watcher.expect(f"{job}: the job has overrun --max-runtime")
    worker.expect(f"stopping the worker within 25s: job {job} has overrun --max-runtime")
    site.finish("slow")
    site.same(worker.wait(DEADLINE), 143, "afterwards, the worker is stopped")
    site.same([(each["actor"], each["id"], each["reason"]) for each in site.audit("stop_worker")],
              [("app", job, "the job has overrun --max-runtime")], "the stop is audited")


@scenario(in_procrastinate, extended=True)
def discarded(site):
    jobs = site.add("by command", "by page")
    site.attach("--on-death", "fail", "--install-only")
    site.db.rows("UPDATE procrastinate_jobs SET status = 'doing'")
    site.supervise()
    site.has(site.ql3("requeue", site.kind, jobs[0], "--force", "--yes", "--reason", "r", codes=(1,)), f"{jobs[0]} discarded",
             "a job that fails is not called requeued")
    web = visit(site)
    shown = re.search(r'name="job" value="(\S+)"', web.get("/job", kind=site.kind, id=jobs[1])[1])[1]
    page = web.post("/act", {"action": "requeue", "kind": site.kind, "job": shown, "reason": "r", "force": "yes"})[1]
    site.has(page, "Not requeued: the queue ended the job", "nor on the page")
