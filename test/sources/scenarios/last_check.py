"""The check that a wrapper makes after its worker's end."""

import signal
import time

from scenarios.deploys import signalled
from suite import only, scenario, send, until

# The sleep gives the server time to poll the connection.
SLOW_TRIGGER = """
CREATE FUNCTION slow() RETURNS trigger LANGUAGE plpgsql SET lock_timeout = 0 AS $$
BEGIN
  PERFORM pg_advisory_xact_lock(1), pg_sleep(0.05);
  RAISE WARNING 'job changed';
  RETURN NEW;
END $$;
CREATE TRIGGER slow BEFORE UPDATE ON tasks FOR EACH ROW WHEN (OLD.status = 'running') EXECUTE FUNCTION slow()"""


@scenario(only("no_watcher", because="a supervisor recovers the queue"), only("tasks", because="this rule does not depend on the source"),
          no_watcher=True, timed=True)
def last_check_commits(site):
    site.set_up()
    site.db.rows(SLOW_TRIGGER)
    if site.db.connection.server_version >= 140000:
        site.admin.rows(f"ALTER DATABASE {site.database} SET client_connection_check_interval = '10ms'")
    site.add("lost")
    site.last_attempt("lost")
    victim = site.hold("victim", "lost")
    site.db.rows("SELECT pg_advisory_lock(1)")
    victim.kill()
    site.db.rows("SELECT pg_advisory_unlock(1)")
    until(lambda: not site.db.rows("SELECT pid FROM pg_stat_activity WHERE datname = current_database() AND application_name ^@ 'ql3'"),
          "the end of the check")
    site.same(site.state("lost"), "failed", "the check commits after its wrapper has exited")
    site.has(victim.output(), '"ql3 status" has the result', "the wrapper logs where the result is")


@scenario(only("no_watcher", because="a supervisor recovers the queue"), ci=["tasks"], no_watcher=True, timed=True)
def last_wrapper_waits_for_anothers_check(site):
    def seconds_to_exit(worker):
        began = time.monotonic()
        worker.kill()
        return time.monotonic() - began

    site.set_up()
    jobs = ("long", "other") if site.source.has_slots else ("long",)
    idle = signalled(site, "idle", "finished", stop=lambda wrapper: (send(wrapper.tree()[2:], signal.SIGCONT), site.finish("finished"),
                                                                     send(wrapper.tree()[2:], signal.SIGSTOP), wrapper.terminate()))
    crashed, impatient, last = site.hold("crashed", "lost"), signalled(site, "impatient", "left"), signalled(site, "last", *jobs)
    other_check = site.connect()
    other_check.rows(f"BEGIN; LOCK {site.own('recovery_tries')} IN SHARE ROW EXCLUSIVE MODE")
    site.ok(seconds_to_exit(idle) < 4, "a wrapper without a job does not wait")
    site.ok(seconds_to_exit(crashed) < 4, "nor does one whose worker has crashed")
    site.ok(4 < seconds_to_exit(impatient) < 9, "after a shutdown, one with a job waits for 5 s")

    send(last.tree()[2:3], signal.SIGKILL)
    until(lambda: site.incarnation(last, "released_at"), "the record of the exit")
    time.sleep(1.5)  # longer than the usual limit
    other_check.rows("COMMIT")
    until(lambda: last.poll() is not None, "the wrapper's exit")
    site.same({site.state(job) for job in (*jobs, "lost", "left")}, {"waiting"}, "the last wrapper requeues the jobs once that check has ended")
