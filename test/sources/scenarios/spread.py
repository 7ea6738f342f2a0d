"""Before their last attempt, the jobs of a dead worker start at different times, and none waits for another."""

from suite import needs_slots, only, scenario, until

from scenarios import presumption

# The second death leaves one attempt.
LIMIT = ("--max-deaths", "3")
JOBS = ("a", "b", "c")
# A library's start time, and the change that makes a delayed job due.
STARTS = {
    "graphile_worker": ("run_at", "run_at = now()"),
    "oban": ("scheduled_at", "state = 'available', scheduled_at = timezone('UTC', now())"),
    "pg_boss": ("start_after", "start_after = now()"),
    "pgqueuer": ("execute_after", "execute_after = now()"),
    "procrastinate": ("scheduled_at", "scheduled_at = now()"),
    "river": ("scheduled_at", "state = 'available', scheduled_at = now()")}


def has_spread(source, _):
    return "the source has no spread" if source.kind in ("solid_queue", "laravel") else None


def control_delays(site, window, crash_delay):
    """Takes both lengths from the table `delays`, so that no scenario waits for one or races with one."""
    site.sql("CREATE TABLE delays AS SELECT %(window)s::interval AS spread, %(crash)s::interval AS crash", window=window, crash=crash_delay)
    for function, column in [("spread_window()", "spread")] + [("crash_delay(deaths integer)", "crash")] * site.source.is_table:
        site.sql(f"CREATE OR REPLACE FUNCTION {site.own(function)} RETURNS interval STABLE LANGUAGE sql AS 'SELECT {column} FROM public.delays'")


def die_once(site, *jobs):
    site.add(*jobs)
    if site.kind == "pg_boss":
        site.sql("UPDATE pgboss.job SET retry_limit = 20")
    site.hold("first", *jobs).kill()
    until(lambda: all(site.state(job) == "waiting" for job in jobs), "a first death to requeue all jobs")


def start_times(site):
    """Those of JOBS, once all have one."""
    if site.kind not in STARTS:
        times = dict(site.sql(f"SELECT id, due_at FROM {site.own('delayed_jobs')}()"))
    elif all(site.state(job) == "waiting" for job in JOBS):
        times = dict(site.sql(f"SELECT id::text, {STARTS[site.kind][0]} FROM {site.source.table}"))
    else:
        return None
    found = [times.get(site.ids[job]) for job in JOBS]
    return all(found) and sorted(found)


def check_spread(site):
    first, second, third = until(lambda: start_times(site), "a start time for each job")
    site.ok(min(second - first, third - second).total_seconds() > 60, "the start times lie apart", f"{first}, {second}, {third}")
    if site.kind not in STARTS:
        site.sql("UPDATE delays SET spread = '0'")
    else:
        site.sql(f"UPDATE {site.source.table} SET {STARTS[site.kind][1]} WHERE id::text = ANY (%(ids)s)", ids=[site.ids[job] for job in JOBS])
    until(lambda: all(site.state(job) == "waiting" for job in JOBS), "all jobs to be back, although none has ended")
    site.hold("third", *JOBS)
    site.finish(*JOBS, "kept")
    site.same([site.starts(job) for job in (*JOBS, "kept")], [["first", "second", "third"]] * 3 + [["survivor"]], "the jobs finish")


@scenario(needs_slots, has_spread, ci=["pg_boss", "pgqueuer", "tasks"], no_watcher=True)
def last_attempts_start_apart(site):
    site.supervise(attach=LIMIT)
    control_delays(site, "10 days", "0")
    site.hold("survivor", "kept")
    die_once(site, *JOBS)
    site.hold("second", *JOBS).kill()
    check_spread(site)


@scenario(needs_slots, has_spread, ci=["oban"], no_watcher=True, extended=True)
def spread_after_a_presumed_death(site):
    site.supervise(attach=LIMIT)
    control_delays(site, "10 days", "0")
    presumption.hold(site, "survivor", "kept")
    die_once(site, *JOBS)
    presumption.hold(site, "second", *JOBS, host=presumption.ELSEWHERE).vanish()
    check_spread(site)


@scenario(only("pgqueuer", "laravel", because="its own timeout is long enough for a spread"), no_watcher=True, extended=True)
def delay_ends_before_the_queues_timeout(site):
    site.supervise()
    site.hold("survivor", "kept")
    delays = site.sql(f"""SELECT max(date_part('epoch', {site.own('delay_end')}('4', NULL, deaths, now(), id) - now()))::integer
                            FROM {site.own('incarnations')}, generate_series(1, 4) AS deaths GROUP BY deaths ORDER BY deaths""")
    site.same([each for (each,) in delays], [10, 15, 15, 15] if site.kind == "pgqueuer" else [10, 20, 40, 80], "no death has a longer delay")


@scenario(only("pg_boss", because="no other queue has a single place for a retry"), no_watcher=True, extended=True)
def stately_job_keeps_its_start(site):
    site.supervise(attach=LIMIT)
    control_delays(site, "10 days", "0")
    site.hold("survivor", "kept")
    die_once(site, *JOBS)
    worker = site.hold("second", *JOBS)
    site.sql("UPDATE pgboss.job SET policy = 'stately', singleton_key = id")
    worker.kill()
    first, _, last = until(lambda: start_times(site), "a start time for each job")
    site.same([(last - first).days, site.starts("kept")], [0, ["survivor"]], "its jobs get no spread")
