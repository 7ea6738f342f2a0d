"""The faults that the example supervisor of every language must survive. This is a part of callers.Callers."""

import os
import socket

from tap import has, ok, same

GONE = 2147483000  # no process has such a number


class SupervisorCases:
    def supervises(self):
        for case in (self.judges, self.is_fenced, self.loses_replies, self.transition_fails, self.probe_throws, self.source_is_dropped,
                     self.server_restarts):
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
        same(self.ask("SELECT running FROM ql3.supervisors WHERE owner = 'alpha'"), [(True,)], "and the supervisor")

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
             {job: [("other", "manual", "settled")] if job in taken else [("alpha", "resolved", "concluded")]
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
             [[("alpha", "concluded")]] * 3, "each was concluded once")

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

    def probe_throws(self):
        self.jobs(far=GONE, near=GONE)
        self.ask("UPDATE jobs SET host = CASE id WHEN 'far' THEN 'other.example' ELSE %s END", socket.gethostname())
        code, said = self.run(self.supervisor, "alpha")
        ok(code == 0, "a probe that throws does not end the supervisor", said)
        same(self.stage.statuses(), {"far": "running", "near": "lost"}, "its job is left alone, and the next one is recovered")
        has(self.value("SELECT reason FROM ql3.ql3_jobs('job', state => 'unknown')"), "another host", "the error is the job's reason")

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
