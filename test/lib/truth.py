"""Compares what ql3 says with what happened. The cells of the sources' suite and of the silent deaths end with compare()."""

import html
import json
import re
import shlex
import time
from dataclasses import dataclass, field

from incident import Visitor, scrape_text
from tap import DEADLINE, vital
from wrapped import until

# The checks that a mistake in a worker's setup may fail, and those that a running job may.
WORKER_CHECKS = {"no_wrapper", "tag_overridden", "other_role", "other_database", "pooler_hides_tag", "wrapper_elsewhere", "wrapper_ended",
                 "jobs_handed_on"}
JOB_CHECKS = {"unprotected_jobs", "recovery_overdue", "runs_twice"}
# Promises are "about" a time, and tests share their machine.
PROMISE_MARGIN = 30
COMMAND = re.compile(r"\bql3 ((?:requeue|release|resume|explain) [^\n\"]*)")


@dataclass
class Job:
    state: str  # waiting, running, failed or done
    starts: list  # the workers that have started it, by their own logs
    live: list  # those that are still executing it
    deaths: int = 0  # that the transition has counted

    def is_orphaned(self):
        return self.state == "running" and self.starts and not self.live

    def course(self):
        """Two live runs take turns in the log, which adds no start."""
        return self.state, self.deaths, set(self.starts) if len(self.live) > 1 else self.starts

    def may_have_returned(self):
        return len(self.starts) > 1 or self.deaths > (self.state == "failed") or self.state == "waiting"


@dataclass
class World:
    """What a suite knows without asking ql3."""
    kind: str
    launch: object  # starts ql3 with these words, and returns a Logged
    jobs: object  # returns a Job for each ID
    supervisors: list
    excused: set = field(default_factory=set)  # the checks that the scenario has made fail on purpose
    has_hidden_worker: bool = False  # a live worker is unwrapped or cut off, so only the operator can know of it
    has_whole_log: bool = True  # a wrapper may exit before it has the result of its own recovery

    def run(self, *words):
        process = self.launch("--log-level", "error", *words)
        return process.wait(DEADLINE), process.output()

    def findings(self):
        return json.loads(self.run("doctor", "--json")[1])["findings"]


def promised_seconds(findings, host, pid):
    """The times that ql3 doctor states for a wrapper's killed container and its lost host, and whether they await a successor."""
    for each in findings:
        if each["check"] == "protected" and each["subject"] in (host, f"{host}:{pid}"):
            promise = each["text"].split("; ")[1]
            times = [int(hours or 0) * 3600 + int(minutes or 0) * 60 + int(seconds or 0)
                     for hours, minutes, seconds in re.findall(r"(?:about|host within) (?:(\d+) h ?)?(?:(\d+) min ?)?(?:(\d+) s)?", promise)]
            assert len(times) == 1 + ("lost host" in promise) and all(times), f"cannot read the times in: {promise}"
            return times[0], times[-1], "successor" in promise
    return None


def verdicts_fault(world):
    """Why doctor and status do not fit the jobs, or None."""
    jobs = world.jobs()
    findings = world.findings()
    status, said = world.run("status", "--check", "--json")
    # The failovers and copied databases of these tests halt dispatch.
    attention = [each for each in json.loads(said)["attention"] if each["kind"] != "dispatch"]
    is_alarmed = status == 1 and attention
    if [(job.state, job.live) for job in world.jobs().values()] != [(job.state, job.live) for job in jobs.values()]:
        return "the jobs keep changing"
    failed = {each["check"] for each in findings if each["level"] == "fail"}
    warned = {each["check"] for each in findings if each["level"] == "warn"}
    shown = f"{jobs}\n{json.dumps(findings, indent=1)}\n{attention}"
    if any(len(job.live) > 1 for job in jobs.values()) and not (failed and is_alarmed):
        return f"a job runs twice, and a command passes: {shown}"
    # A job is not stuck before its promised time, and doctor warns of a child process that it cannot follow.
    if any(job.is_orphaned() for job in jobs.values()) and not (failed and is_alarmed) and not warned & {"recovering", "worker_forks", "process_ended"}:
        return f"a job is stuck, and a command passes: {shown}"
    excused = set(world.excused)
    if all(each.poll() is not None for each in world.supervisors):
        excused |= {"no_watcher"} | JOB_CHECKS
    if any(job.state == "waiting" for job in jobs.values()):
        excused |= {"waiting", "stranded"}
    if any(job.state == "running" and len(job.live) != 1 for job in jobs.values()):
        excused |= JOB_CHECKS
    if any(len(job.starts) > 2 or job.deaths > 2 for job in jobs.values()):
        excused.add("crash_loop")
    if not any(job.state == "done" and job.starts for job in jobs.values()):
        excused.add("jobs_handed_on")
    if world.has_hidden_worker:
        excused |= WORKER_CHECKS | JOB_CHECKS
    if failed - excused or (attention and not failed and "recovering" not in warned):
        return f"a healthy system fails: {shown}"
    if any(each["level"] == "warn" and not each["fix"] for each in findings):
        return f"a warning lacks a remedy: {shown}"
    return None


def overview_page(launch):
    web = launch("web", "--listen", "127.0.0.1:0")
    page = Visitor(until(lambda: re.search(r"http://\S+token=\w{64}", web.output()), "the login link")[0]).get("/")[1]
    web.terminate()
    return page


def page_requeues(launch):
    section = overview_page(launch).partition("<h2>Latest requeues</h2>")[2].partition("<h2>")[0]
    return {html.unescape(name).partition(" ")[2] for name in re.findall(r'<a href="\./job[^"]*">([^<]*)</a>', section)}


def measured_recoveries(world):
    """Nothing unless a running supervisor serves metrics."""
    for each in world.supervisors:
        if each.poll() is None and "metrics on port" in each.output():
            counts = re.findall(r'^ql3_targets_total\{.*outcome="concluded"\} (\d+)', scrape_text(each.output()), re.M)
            return sum(map(int, counts)), len(re.findall(r"requeued \w+ job |will not run again", each.output()))
    return None


def requeues_fault(world):
    """Why the requeues on the screens are not those that happened, or None."""
    jobs = world.jobs()
    log = "".join(each.output() for each in world.supervisors)
    # A job that nothing has started or charged with a death has nothing to explain.
    explained = {key: world.run("explain", "--", world.kind, key)[1] for key, job in jobs.items()
                 if job.state != "running" and (job.deaths or len(job.starts) > (job.state == "done"))}
    certain = {key for key, job in jobs.items() if job.deaths and job.state != "failed"}
    possible = {key for key, job in jobs.items() if job.may_have_returned()}
    logged = {key for key in jobs if re.search(rf"requeued {world.kind} job {re.escape(key)}[ :]", log)}
    told = {key for key, text in explained.items() if "was recovered" in text}
    listed = page_requeues(world.launch) & set(jobs)
    by_operator = {key for key, text in explained.items() if "by operator" in text}
    claimed = {"the log": logged, "explain": told - {key for key in told if jobs[key].state == "done"}, "the web page": listed}
    for screen, ids in claimed.items():
        if ids - possible:
            return f"{screen} has requeues that did not happen: {ids - possible} of {jobs}\n{explained}"
    is_short = len(certain | logged) <= 8
    missing = {"the log": (certain & set(explained)) - logged - by_operator if is_short and world.has_whole_log else set(),
               "explain": {key for key in (certain | logged) & set(explained) - told
                           if jobs[key].state != "failed" and "crash loop" not in explained[key]},
               "the web page": {key for key in (certain | logged) - listed if is_short and jobs[key].state != "failed"}}
    for screen, ids in missing.items():
        if ids:
            return f"{screen} lacks requeues: {ids} of {jobs}\n{explained}\n{log[-2000:]}"
    if is_short and (counts := measured_recoveries(world)) and counts[0] != counts[1]:
        return f"the metrics count {counts[0]} recoveries, and the log {counts[1]}\n{log[-2000:]}"
    return None


def commands_fault(world):
    """Runs each command that doctor, status and explain print. Returns what one of them did wrong, or None."""
    lines = [each["fix"] or "" for each in world.findings() if each["level"] != "ok"] + world.run("status")[1].splitlines()
    done = set()
    while lines:
        line = lines.pop(0)
        match = COMMAND.search(line)
        # A stop is meant to end a live job. Only an operator can tell whether a hidden worker has stopped.
        if not match or match[1] in done or "--stop-worker" in line:
            continue
        words = shlex.split(match[1])
        if words[0] == "requeue" and world.has_hidden_worker:
            continue
        done.add(match[1])
        before = world.jobs()
        status, said = world.run(words[0], *(["--yes"] if words[0] == "requeue" else []), *words[1:])
        after = world.jobs()
        changed = [key for key, job in before.items() if job.state == "running" and after[key].course() != job.course()]
        if words[0] == "explain":
            lines += said.splitlines()
        must_change = words[0] == "requeue" and "--postponed" not in words  # a postponed job is not running
        if status not in (0, 1) or any(before[key].live for key in changed) or (must_change and status == 0 and not changed):
            return f"ql3 {match[1]} exited with {status}: {said}\nbefore: {before}\nafter: {after}"
    return None


def settled(find_fault, world, limit):
    """The fault, if it lasts. The screens follow a wrapper's lease and a watcher's next report."""
    fault = find_fault(world)
    # On a busy machine, one comparison can take longer than the limit, and a job can change state during it.
    deadline = time.monotonic() + limit
    pause = 0.5
    while fault and time.monotonic() < deadline:
        time.sleep(pause := min(pause * 2, 5))
        fault = find_fault(world)
    return fault


def compare(world):
    """Returns checks, as (passed, name, detail). The last one changes the world."""
    checks = []
    for name, find_fault, limit in (("doctor and status --check fit the jobs", verdicts_fault, DEADLINE),
                                    ("the requeues that ql3 reports are those that happened", requeues_fault, DEADLINE),
                                    (vital("each printed command repairs or refuses"), commands_fault, 0)):
        fault = settled(find_fault, world, limit)
        checks.append((not fault, f"truth: {name}", fault or ""))
    return checks


def writers(paths, seconds=0.6):
    """For each of these files, the names that are appended to it within this time."""
    sizes = {path: path.stat().st_size for path in paths}
    if sizes:
        time.sleep(seconds)
    found = {}
    for path, size in sizes.items():
        with path.open(encoding="ascii") as file:
            file.seek(size)
            found[path] = sorted(set(file.read().split("\n")[:-1]))
    return found
