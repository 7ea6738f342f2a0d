"""The check that a wrapper makes after its worker's death outlives the wrapper."""

from suite import only, scenario, until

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
