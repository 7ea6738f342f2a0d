"""The faults that the example supervisor of every language must survive. This is a part of callers.Callers."""

import os
import socket
import subprocess
import threading

from tap import has, ok, same

GONE = 2147483000  # no process has such a number
HOST = socket.gethostname()
OWNER = f"{HOST}:alpha"


class SupervisorCases:
    def supervises(self):
        for case in (self.judges, self.is_fenced, self.loses_replies, self.transition_fails, self.failed_job_goes_last, self.row_is_busy,
                     self.job_is_elsewhere, self.host_is_missing, self.pid_is_mistyped, self.call_is_refused,
                     self.process_is_hidden, self.row_is_invalid, self.source_is_dropped, self.server_restarts):
            case()

    def judges(self):
        self.jobs(gone=GONE, lives=os.getpid(), odd=None)
        code, said = self.run(self.supervisor, "alpha")
        same((code, sorted(said.splitlines())), (0, ["gone: concluded", f"lives: {self.put_off}", f"odd: {self.put_off}"]),
             "it judges each by what it sees")
        same(self.stage.statuses(), {"gone": "lost", "lives": "running", "odd": "running"}, "only what is gone was moved")
        same([self.stage.control(job, "state || ' ' || failure_count") for job in ("lives", "odd")],
             ["retry 0", "retry 1"], "one that runs is no failure, one that it cannot tell is")
        same(self.ask("SELECT id, state FROM ql3.ql3_jobs('job')"), [("lives", "alive"), ("odd", "unknown")], "the screens show both")
        same(self.ask("SELECT running FROM ql3.supervisors WHERE owner = %s", OWNER), [(True,)], "and the supervisor")

    def is_fenced(self):
        """While it judges, its claims run out; another takes one of them and parks it."""
        self.jobs(a=GONE, b=GONE, c=GONE)
        before = self.called(self.conclude)
        taken = []

        def takeover():
            self.ask("UPDATE ql3.run_recovery_controls SET expires_at = clock_timestamp(), due_at = clock_timestamp() "
                     "WHERE state = 'claimed'")
            [(job, token, version)] = self.ask("SELECT id, token, version FROM ql3.ql3_claim('other', 1, kinds => '{job}')")
            taken.append(job)
            self.ask("SET track_functions = none; SELECT ql3.ql3_settle('job', %s, 'other', %s, %s, 'manual')", job, token, version)

        self.proxy.order("first", self.conclude, takeover)
        code, said = self.run(self.supervisor, "alpha")
        words = [line.split(": ")[1] for line in said.splitlines()]
        same((code, words), (0, ["fenced"] * 3 + ["concluded"] * 2), "it drops what is fenced, and claims anew")
        same(self.stage.statuses(), {job: "running" if job in taken else "lost" for job in "abc"},
             "what another has judged stays as it is")
        same({job: self.stage.judged(job) for job in "abc"},
             {job: [("other", "manual", "settled")] if job in taken else [(OWNER, "resolved", "concluded")]
              for job in "abc"},
             "each was judged once, by the one who held it")
        same(self.called(self.conclude) - before, self.conclusions, "a conclusion that is fenced is not repeated")

    def loses_replies(self):
        """The connection ends between the commit and its reply, for a claim and for two conclusions."""
        self.jobs(a=GONE, b=GONE, c=GONE)
        for function in ("ql3_claim", self.conclude, self.conclude):
            self.proxy.order("lose", function)
        done = len(self.proxy.done)
        code, said = self.run(self.supervisor, "alpha")
        same((code, sorted(said.splitlines())), (0, ["a: concluded", "b: concluded", "c: concluded"]),
             "it asks again, under the same token, and is told the same")
        same(len(self.proxy.done) - done, 3, "three replies were lost")
        same(self.stage.statuses(), {"a": "lost", "b": "lost", "c": "lost"}, "nothing waits for a claim to run out")
        same([[(owner, result) for owner, _, result in self.stage.judged(job)] for job in "abc"],
             [[(OWNER, "concluded")]] * 3, "each was concluded once")

    def transition_fails(self):
        """The oldest job of more than one batch violates a constraint."""
        others = {f"j{number}": GONE for number in range(17)}
        self.jobs(bad=GONE, **others)
        self.ask("ALTER TABLE jobs ADD CONSTRAINT stays CHECK (id <> 'bad' OR status = 'running')")
        code, said = self.run(self.supervisor, "alpha")
        self.ask("ALTER TABLE jobs DROP CONSTRAINT stays")
        ok(code == 0, "a failing transition does not end the supervisor", said)
        same(self.stage.statuses(), {"bad": "running", **dict.fromkeys(others, "lost")}, "it affects only its own job")
        same(self.stage.control("bad", "state || ' ' || left(detail, 5)"), "retry 23514", "which is retried, and has the SQLSTATE")

    def failed_job_goes_last(self):
        """Its transition may be slow again, and use up the lease of the batch."""
        self.jobs(oldest=GONE, a=GONE, b=GONE)
        self.ask("UPDATE jobs SET status = 'queued' WHERE id <> 'oldest'")
        self.ask("ALTER TABLE jobs ADD CONSTRAINT stays CHECK (status <> 'lost')")
        self.run(self.supervisor, "alpha")
        self.ask("ALTER TABLE jobs DROP CONSTRAINT stays; UPDATE jobs SET status = 'running'")
        self.stage.put_off_no_longer()
        self.run(self.supervisor, "alpha")
        same(self.ask("SELECT id FROM ql3.history WHERE result = 'concluded' ORDER BY judgement_id"), [("a",), ("b",), ("oldest",)],
             "a job that has failed before runs after the others")

    def row_is_busy(self):
        """A worker holds the row until the transition has waited for 0.1 s, which a first try never does."""
        self.jobs(busy=GONE, free=GONE)
        worker = self.stage.connect()
        worker.cursor().execute("BEGIN; SELECT FROM jobs WHERE id = 'busy' FOR UPDATE")
        self.run(self.supervisor, "alpha")
        same((self.stage.statuses(), self.stage.control("busy", "failure_count")), ({"busy": "running", "free": "lost"}, 0),
             "a locked row delays only its own job, and is no failure")
        self.stage.put_off_no_longer()
        yields = threading.Thread(target=worker.cursor().execute, args=("""DO $$ BEGIN
            FOR turn IN 1..6000 LOOP
              PERFORM pg_sleep(0.01), pg_stat_clear_snapshot();
              EXIT WHEN (SELECT status <> 'running' FROM jobs WHERE id = 'busy') OR EXISTS (
                SELECT FROM pg_stat_activity WHERE wait_event_type = 'Lock' AND clock_timestamp() > query_start + '0.1 s');
            END LOOP; END $$; COMMIT""",))
        yields.start()
        _, said = self.run(self.supervisor, "alpha")
        same(said, "busy: concluded\n", "the next time, it waits for the row")
        worker.cancel()
        yields.join()
        worker.close()

    def job_is_elsewhere(self):
        """The test plays the supervisor of the host "far". The other two remote hosts have none."""
        self.jobs(far=GONE, orphan=GONE, odd=GONE, near=GONE, lives=os.getpid())
        self.ask("""UPDATE jobs SET host = CASE id WHEN 'far' THEN 'far.example' WHEN 'orphan' THEN 'gone.example'
                                                  WHEN 'odd' THEN 'no host''s name' ELSE %s END""", HOST)
        for state in ("unchecked", "alive"):
            code, said = self.run(self.supervisor, "alpha")
            ok(code == 0, "jobs of other hosts do not end the supervisor", said)
            same(self.stage.control("far", "failure_count"), 0, "such a job counts no failure")
            same(self.value("SELECT state FROM ql3.ql3_jobs('job', 'far')"), state, f"and is {state}")
            claimed = self.ask("SELECT id, token, version FROM ql3.ql3_claim('far.example:1', kinds => '{job}')")
            same([job for job, _, _ in claimed], ["far"], "the supervisor of its host gets it at once, and no other job")
            for claim in claimed:
                self.ask("SELECT ql3.ql3_settle('job', %s, 'far.example:1', %s, %s, 'running', '0 s')", *claim)
        same([job for job, status in self.stage.statuses().items() if status == "lost"], ["near"], "only the local job is requeued")
        same(self.stage.control("lives", "owner"), HOST, "a live job stays with its host")
        self.ask("""UPDATE ql3.run_recovery_controls SET due_at = now() - interval '11 s', next_claim_at = now() - interval '11 s',
                           failure_count = 0 WHERE id IN ('orphan', 'odd')""")
        self.run(self.supervisor, "alpha")
        same([self.stage.control(job, "failure_count") for job in ("orphan", "odd")], [0, 0], "a host without a supervisor is no failure")
        self.ask("UPDATE ql3.judgements SET judged_at = judged_at - interval '5 min'")
        has(self.value("SELECT reason FROM ql3.ql3_jobs('job', 'orphan') WHERE state = 'unknown'"), "gone.example", "it is named after 5 minutes")

    def host_is_missing(self):
        for cause, column, host in (("another name", "hostname", "far.example"), ("a large row", "host", "x" * 9000)):
            self.jobs(far=GONE)
            self.ask("UPDATE jobs SET host = %s", host)
            self.ask(f"ALTER VIEW lost_jobs RENAME host TO moved; ALTER VIEW lost_jobs RENAME moved TO {column}")
            self.run(self.supervisor, "alpha")
            same(self.ask("SELECT state, reason ~ 'no column host' FROM ql3.ql3_jobs('job')"), [("unknown", True)],
                 f"a job whose host is missing because of {cause} is unknown")
            self.ask(f"ALTER VIEW lost_jobs RENAME {column} TO moved; ALTER VIEW lost_jobs RENAME moved TO host")

    def pid_is_mistyped(self):
        """Each job's ID is its PID, as JSON."""
        values = ["null", "true", "0", f"-{GONE}", f"{GONE}.5", str(2**32 + GONE), f"[{GONE}]", "{}", '""', '"none"']
        self.jobs(**dict.fromkeys(values))
        attach = "SELECT ql3.ql3_detach_source('job'); SELECT ql3.ql3_attach_source('job', %s, 'job_lost'::regproc)"
        self.ask("""CREATE VIEW mistyped AS SELECT id, run_id, status, created_at, lost_at, id::jsonb AS pid, host FROM lost_jobs;
                    ALTER VIEW mistyped OWNER TO app""")
        self.ask(attach, "mistyped")
        self.run(self.supervisor, "alpha")
        same(dict(self.ask("SELECT id, state FROM ql3.ql3_jobs('job')")), dict.fromkeys(values, "unknown"), "a value that is no PID is unknown")
        self.ask(attach + "; DROP VIEW mistyped", "lost_jobs")

    def call_is_refused(self):
        self.jobs(a=GONE)
        self.ask("""CREATE SEQUENCE refusals;
                    CREATE FUNCTION refuse() RETURNS trigger LANGUAGE plpgsql SECURITY DEFINER AS $$
                    DECLARE code text := ('{57014,25006,53200}'::text[])[nextval('public.refusals')];
                    BEGIN IF code IS NOT NULL THEN RAISE USING ERRCODE = code, SCHEMA = 'ql3', CONSTRAINT = 'read_only'; END IF; RETURN NEW; END $$;
                    CREATE TRIGGER refuse BEFORE INSERT ON ql3.judgements FOR EACH ROW EXECUTE FUNCTION refuse()""")
        code, said = self.run(self.supervisor, "alpha")
        ok((code, self.stage.statuses(), self.value("SELECT last_value FROM refusals")) == (0, {"a": "lost"}, 4), "it repeats temporary errors", said)
        self.ask("DROP FUNCTION refuse CASCADE; DROP SEQUENCE refusals")

    def process_is_hidden(self):
        """/proc does not show the worker, as under hidepid=2."""
        hiding = ["unshare", "--map-root-user", "--mount", "sh", "-c", f'mount -t tmpfs none /proc/{os.getpid()} && exec "$@"', "sh"]
        if subprocess.run([*hiding, "true"], capture_output=True, check=False).returncode:
            ok(True, "a hidden process # SKIP unshare is not permitted")
            return
        self.jobs(gone=GONE, hidden=os.getpid())
        code, said = self.run([*hiding, *self.supervisor], "alpha")
        ok(code == 0, "it runs with an incomplete /proc", said)
        same(self.stage.statuses(), {"gone": "lost", "hidden": "running"}, "a hidden process is not taken for dead")

    def row_is_invalid(self):
        self.jobs(a=os.getpid(), b=os.getpid(), c=os.getpid(), **{"x" * 256: GONE})
        code, said = self.run(self.supervisor, "alpha")
        ok(code != 0 and "cannot read the source" in said, "an invalid row behind valid ones is an error", said)

    def source_is_dropped(self):
        self.jobs(a=GONE)
        query = self.value("SELECT pg_get_viewdef('lost_jobs')")
        self.ask("DROP VIEW lost_jobs")
        code, said = self.run(self.supervisor, "alpha")
        ok(code != 0 and "cannot read the source" in said, "a dropped source is an error", said)
        self.ask(f"CREATE VIEW lost_jobs AS {query} ALTER VIEW lost_jobs OWNER TO app; SELECT ql3.ql3_detach_source('job');"
                 " SELECT ql3.ql3_attach_source('job', 'lost_jobs', 'job_lost'::regproc)")

    def server_restarts(self):
        """The server crashes between a claim and its first verdict."""
        def crash():
            self.stage.restart("immediate")
            self.stage.db = self.stage.connect()

        self.jobs(a=GONE, b=GONE, lives=os.getpid())
        self.proxy.order("first", self.conclude, crash)
        code, said = self.run(self.supervisor, "alpha")
        ok(code == 0 and not self.proxy.orders, "it reconnects after a restart of the server", said)
        same(self.stage.statuses(), {"a": "lost", "b": "lost", "lives": "running"}, "and finishes its batch")
        same([len(self.stage.judged(job)) for job in "ab"], [1, 1], "with one result for each dead job")
