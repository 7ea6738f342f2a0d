"""S12: a node dies and takes its jobs along; how long until ql3 supervise has put all of them back.

The program itself with a probe in Python, by its default settings: one that stays and takes pages, beside one that is started
for each job. Both say the same of each job. The second gets fewer jobs, because it takes minutes; what compares is the time for one.
Then the first with two and four replicas.
"""
import os
import resource
import subprocess
import tempfile
import time

import strain
from figures import median, ratio, several
from population import settle_down

TITLE = "requeueing a dead node's jobs with a Python probe"
PROGRAM = os.environ.get("QL3_BIN") or os.path.normpath(os.path.join(os.path.dirname(__file__), "../../build/bin/ql3"))
# Of a process that can't be there: no system gives so large a number.
GONE = 4194305

JUDGE = """#!/usr/bin/python3 -IS
import json, os, sys
def answer(line):
    job = json.loads(line)
    lives = os.path.exists(f"/proc/{job['source']['pid']}")
    return json.dumps({"kind": job["kind"], "id": job["id"], "verdict": "running" if lives else "not_running",
                       "evidence": {"pid": job["source"]["pid"]}})
"""
PROBES = {"page": JUDGE + """
for line in sys.stdin:
    if line.strip():
        print(answer(line))
    else:
        print(flush=True)
""", "one": JUDGE + "print(answer(sys.stdin.readline()))\n"}

JOBS = f"""
CREATE TABLE job (id text PRIMARY KEY, attempt integer NOT NULL DEFAULT 1, status text NOT NULL DEFAULT 'running',
  pid integer NOT NULL DEFAULT {GONE}, lease_expires_at timestamptz NOT NULL);
CREATE INDEX ON job (lease_expires_at, id) WHERE status = 'running';
CREATE VIEW lost_job AS SELECT id, attempt::text AS run_id, status, lease_expires_at AS created_at, lease_expires_at AS lost_at, pid
  FROM job WHERE status = 'running' AND lease_expires_at <= statement_timestamp();
CREATE FUNCTION job_lost(judged_id text, judged_run text, judged_lost_at timestamptz, verdict text, evidence jsonb) RETURNS boolean
  LANGUAGE sql AS $$ UPDATE public.job SET status = 'queued' WHERE id = judged_id AND attempt = judged_run::int
  AND lease_expires_at = judged_lost_at AND status = 'running' AND verdict NOT IN ('running', 'unknown') RETURNING true $$;
"""
ATTACH = "SELECT ql3.ql3_attach_source('job', 'lost_job', 'job_lost(text,text,timestamptz,text,jsonb)')"


def server_time(db):
    """Processor time of all sessions that have ended, in seconds; None where the server is not to be seen from here."""
    if not db.is_local():
        return None
    postmaster = db.admin.value("SELECT split_part(pg_read_file('postmaster.pid'), E'\\n', 1)")
    used, before = None, ()
    while used != before:  # the last ones are counted a moment after they have ended
        time.sleep(0.1)
        with open(f"/proc/{postmaster}/stat", encoding="ascii") as file:
            before, used = used, file.read().rsplit(")", 1)[1].split()[13:15]
    return sum(map(int, used)) / strain.TICK


def client_time():
    """Of the program and its probes."""
    used = resource.getrusage(resource.RUSAGE_CHILDREN)
    return used.ru_utime + used.ru_stime


class Run:
    """Lost jobs, and replicas of the program until none is left: seconds from their start until the last job is put back, and
    processor time."""

    def __init__(self, scene, db, probe, jobs, replicas=1):
        db.admin.run("TRUNCATE job; DELETE FROM ql3.run_recovery_controls; DELETE FROM ql3.judgements")
        db.admin.run("INSERT INTO job (id, lease_expires_at) SELECT 'job-' || lpad(n::text, 9, '0'), "
                     f"now() - interval '1 min' + n * interval '1 ms' FROM generate_series(1, {jobs}) AS n")
        settle_down(db.admin)
        words = [PROGRAM, "supervise", "--log-level", "warning", "--dsn", db.conninfo(), "--probe", f"job=exec:{probe}",
                 "--until-converged", "--max-passes", "1000000"]
        server, client = server_time(db), client_time()
        started = db.admin.value("SELECT clock_timestamp()")
        running = [subprocess.Popen(words, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True) for _ in range(replicas)]
        said = "".join(one.communicate()[1] for one in running)
        self.seconds = db.admin.value("SELECT extract(epoch FROM max(judged_at) - %s)::float FROM ql3.judgements", started)
        while db.admin.value("SELECT count(*) FROM pg_stat_activity WHERE application_name = 'ql3 supervise'"):
            time.sleep(0.01)
        self.client = client_time() - client
        self.server = None if server is None else server_time(db) - server
        self.jobs = jobs
        left = db.admin.value("SELECT count(*) FROM job WHERE status <> 'queued'")
        scene.check(left == 0 and not said, f"all {jobs:,} were requeued by {replicas}", (left, said[-500:]))

    @property
    def each(self):
        """Milliseconds for a job."""
        return 1000 * self.seconds / self.jobs


def processor(what, runs):
    """Microseconds of processor for a job; the server's part where it is to be seen."""
    client, server = ([1e6 * (used or 0) / run.jobs for run in runs for used in [part(run)]]
                      for part in (lambda run: run.client, lambda run: run.server))
    figure = several(what, [sum(both) for both in zip(client, server)], "us")
    figure.sides = {"supervisor and probe": median(client), "server": median(server)}
    return figure


def run(scene):
    jobs, few = scene.size(300, 10_000, 10_000), scene.size(20, 200, 500)
    with scene.database() as db, tempfile.TemporaryDirectory(prefix="ql3_bench_") as place:
        paths = {name: os.path.join(place, name) for name in PROBES}
        for name, path in paths.items():
            with open(path, "w", encoding="utf-8") as file:
                file.write(PROBES[name])
            os.chmod(path, 0o755)
        db.admin.run(JOBS)
        db.admin.run(ATTACH)
        pages, ones = [], []
        for _ in range(scene.rounds):
            pages.append(Run(scene, db, paths["page"], jobs))
            ones.append(Run(scene, db, paths["one"], few))
        scene.add(several(f"{jobs:,} lost jobs, batch probe", [run.seconds for run in pages], "s", ("<=", 3)))
        scene.add(ratio("time per job, per-job probe relative to batch probe", [run.each for run in ones],
                        [run.each for run in pages], None, ("per-job (ms)", "batch (ms)")))
        scene.add(processor("batch probe: CPU time per job", pages))
        scene.add(processor("per-job probe: CPU time per job", ones))
        for replicas in (2, 4):
            more, alone = [], []
            for _ in range(scene.rounds):
                more.append(Run(scene, db, paths["page"], jobs, replicas).seconds)
                alone.append(Run(scene, db, paths["page"], jobs).seconds)
            scene.add(ratio(f"{replicas} supervisors relative to one: time", more, alone, ("<=", 1), (f"{replicas} supervisors", "1 supervisor")))
