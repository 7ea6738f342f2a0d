"""What has happened in a Site, for the comparison in test/lib/truth.py."""

import json

import truth
from tap import DEADLINE
from wrapped import PROGRAM, dead, stat


class Outcome:
    def __init__(self, site):
        self.site = site
        self.workers, self.supervisors, self.promises = {}, [], []
        self.sessions = []  # of type SessionWorker
        self.has_odd_worker = False
        self.excused = set()
        self.control = None  # the value of --control, which all commands but ql3 doctor then read

    def launch(self, *words):
        """No screen and no printed remedy may need server programs."""
        control = {"QL3_DSN": self.control} if self.control and "doctor" not in words else {}
        return self.site.start(PROGRAM, *words, QL3_POSTGRES_BIN="/nonexistent", **control)

    def is_supervised(self):
        return any(each.poll() is None for each in self.supervisors)

    def note_promise(self, worker):
        """Call it just before the worker vanishes."""
        site = self.site
        if not self.is_supervised() or not site.is_attached() or not (host := site.incarnation(worker, "host")):
            return
        doctor = self.launch("--log-level", "error", "doctor", "--json")
        doctor.wait(DEADLINE)
        promise = truth.promised_seconds(json.loads(doctor.output())["findings"], host, worker.pid)
        jobs = [job for job in site.ids if site.starts(job)[-1:] == [worker.name] and site.state(job) == "running"]
        if promise and not promise[2]:
            self.promises.append((jobs, site.db.value("SELECT now()"), promise[1]))

    def deaths(self):
        return {key: (deaths, died_at) for key, deaths, died_at in self.site.db.rows(
            f"SELECT split_part(job_id, '/', 1), deaths, died_at FROM {self.site.own('deaths')}")}

    def live_workers(self, states):
        """A stopped process writes nothing, and neither does a library's job that signs once."""
        site = self.site
        open_jobs = [job for job, state in states.items() if state != "done" and site.starts(job)]
        appended = {} if site.source.signs_once else truth.writers([site.folder / job for job in open_jobs])

        def is_live(job, name):
            worker = self.workers.get(name)
            if (site.folder / f"{job}.finish").exists() or (worker and dead([worker.pid])):
                return False
            if (child := name.partition("/")[2]).isdigit():  # of a pool
                return not dead([int(child)])
            if site.source.signs_once or (worker and any(stat(pid)[0] == "T" for pid in worker.tree())):
                return True
            return name in appended.get(site.folder / job, [])
        return {job: [name for name in dict.fromkeys(site.starts(job)) if is_live(job, name)] for job in open_jobs}

    def jobs(self):
        site, deaths = self.site, self.deaths()
        states = {job: site.state(job) for job in site.ids}
        live = self.live_workers(states)
        found = {}
        for job, key in site.ids.items():
            holders = [each for each in self.sessions if job in each.jobs and states[job] == "running"]
            found[key] = truth.Job(states[job], site.starts(job) + [each.tag for each in holders],
                                   live.get(job, []) + [each.tag for each in holders if not each.db.connection.closed],
                                   deaths.get(key, (0,))[0])
        return found

    def kept_promises(self):
        site, deaths = self.site, self.deaths()
        for jobs, lost_at, seconds in self.promises:
            for job in sorted(site.ids.keys() & jobs):  # a scenario may have deleted one
                is_back = site.ids[job] in deaths
                if is_back or (site.state(job) == "running" and len(site.starts(job)) == 1 and self.is_supervised()):
                    took = ((deaths[site.ids[job]][1] if is_back else site.db.value("SELECT now()")) - lost_at).total_seconds()
                    yield took < seconds + truth.PROMISE_MARGIN, "truth: the job is back in the promised time", f"{took} s, not {seconds}"

    def compare(self):
        """Returns checks. A scenario that started no supervisor, or has detached its source, left nothing to compare."""
        site = self.site
        if not self.supervisors or not site.is_attached():
            return []
        jobs = self.jobs()
        listed = {key for (key,) in site.db.rows(f"SELECT id::text FROM {site.own('source')}")}
        is_hidden = (self.has_odd_worker or listed - set(jobs) or any(not each.tag.startswith("ql3:") for each in self.sessions)
                     or any(name not in self.workers and "/" not in name for job in site.ids for name in site.starts(job))
                     or any(job.state != "waiting" and not job.starts for job in jobs.values())
                     or any(stat(pid)[0] == "T" for each in self.workers.values() if each.poll() is None for pid in each.tree()))
        world = truth.World(site.kind, self.launch, self.jobs, self.supervisors, self.excused, bool(is_hidden), site.mode != "no_watcher")
        return [*self.kept_promises(), *truth.compare(world)]
