"""A requeued job meets the locks that its dead worker has left."""

import base64
import re
import shlex
import time
from pathlib import Path

from suite import only, scenario, until
from suite.sessions import SessionWorker
from tap import ROOT

LARAVEL = only("laravel", because="no other library keeps a job's lock in a table that ql3 knows")
CACHE = """CREATE TABLE cache (key varchar(255) PRIMARY KEY, value text NOT NULL, expiration integer NOT NULL);
           CREATE TABLE cache_locks (key varchar(255) PRIMARY KEY, owner varchar(255) NOT NULL, expiration integer NOT NULL)"""
NOW = "extract(epoch FROM now())::integer"
OVERLAP = "shop-cache-laravel-queue-overlap:"
# For each job, whose class is App\JOB: the key of a lock, and the seconds that it has left.
OTHER_LOCKS = {
    "other_class": (OVERLAP + r"App\Report:9", 600),
    "longer_name": (OVERLAP + r"App\longer_name_too:9", 600),
    "other_namespace": (OVERLAP + r"Shop\App\other_namespace:9", 600),
    "should_be_unique": (r"shop-cache-laravel_unique_job:App\should_be_unique:9", 600),
    "older_lock": (OVERLAP + r"App\older_lock:9", 600),
    "expired_lock": (OVERLAP + r"App\expired_lock:9", -1),
    "no_expire_after": (OVERLAP + r"App\no_expire_after:9", 86401),
    "beyond_retry_until": (OVERLAP + r"App\beyond_retry_until:9", 600)}
# What these jobs' classes add to the payload.
LIMITS = {"beyond_retry_until": f"'retryUntil', {NOW} + 300", "ends_soon": f"'retryUntil', {NOW} + 80", "ends_late": f"'retryUntil', {NOW} + 2000",
          "one_try": "'maxTries', 1", "two_tries": "'maxTries', 2", "any_tries": "'maxTries', 0"}
# As PHP serializes them.
MEMBERS = {"chained": 's:7:"chained";a:1:{i:0;s:4:"next";}', "batched": 's:7:"batchId";s:4:"9a1f";', "alone": 's:7:"chained";a:0:{}s:7:"batchId";N;'}
LIMITS |= dict.fromkeys([*MEMBERS, "encrypted"], LIMITS["ends_soon"])


def lock(site, key, seconds):
    site.db.rows(f"INSERT INTO cache_locks VALUES (%s, 'other', {NOW} + %s)", key, seconds)


def reserve(site, *jobs, commands=None):
    """Gives each job its own class, or the class and the serialized object in `commands`. Returns a session that has taken them."""
    worker = SessionWorker(site)
    for job in jobs:
        site.add(job)
        site.db.rows("UPDATE jobs SET payload = jsonb_set(payload::jsonb, '{data, commandName}', to_jsonb(%s::text)) WHERE id = %s",
                     f"App\\{job}", site.ids[job])
        if commands:
            site.db.rows("UPDATE jobs SET payload = payload::jsonb || jsonb_build_object('data', jsonb_build_object('commandName', %s, 'command', %s))"
                         " WHERE id = %s", *commands[job], site.ids[job])
        if job in LIMITS:
            site.db.rows(f"UPDATE jobs SET payload = payload::jsonb || jsonb_build_object({LIMITS[job]}) WHERE id = %s", site.ids[job])
        worker.write(job, f"reserved_at = {NOW}, attempts = 1")
        worker.jobs.add(job)
    return worker


def delayed_jobs(site, worker):
    """Ends the worker, and returns those of its jobs that are not due after their requeue."""
    worker.die()
    for job in worker.jobs:
        site.await_state(job, "waiting")
    return {job for job in worker.jobs if site.db.value("SELECT available_at > created_at FROM jobs WHERE id = %s", site.ids[job])}


@scenario(LARAVEL, no_watcher=True)
def job_waits_for_its_own_lock(site):
    site.sql(CACHE)
    site.environment["LOCK_SECONDS"] = "3000"
    site.supervise()
    victim = site.hold("victim", "job")
    site.same(site.listed("job", "job_kind"), ("Exclusive",), "a job with a protected property has its type")
    victim.kill()
    site.await_state("job", "waiting")
    [(wait, due)] = site.sql("SELECT available_at - expiration, to_char(to_timestamp(available_at) AT TIME ZONE 'UTC', 'YYYY-MM-DD HH24:MI:SS') "
                             "FROM jobs, cache_locks")
    site.ok(wait in (0, 1), "it is due when its lock expires", str(wait))
    site.has(site.ql3("explain", site.kind, site.ids["job"]), f"at {due} UTC", "explain shows that time")
    site.hold("spare", "later")
    site.finish("later")
    site.sql("DELETE FROM cache_locks; UPDATE jobs SET available_at = created_at")
    site.await_start("spare", "job")
    site.finish("job")
    site.same(site.starts("job"), ["victim", "spare"], "Laravel leaves it alone until then, and runs it afterwards")


@scenario(LARAVEL, no_watcher=True)
def job_waits_for_no_other_lock(site):
    site.sql(CACHE)
    site.supervise()
    lock(site, *OTHER_LOCKS["older_lock"])
    worker = reserve(site, "own_lock", *OTHER_LOCKS)
    lock(site, OVERLAP + r"App\own_lock:9", 600)
    for job in OTHER_LOCKS.keys() - {"older_lock"}:
        lock(site, *OTHER_LOCKS[job])
    site.same(delayed_jobs(site, worker), {"own_lock"}, "only a job's own lock delays it")
    site.ok(site.ql3("explain", site.kind, site.ids["other_class"]).count("its next attempt.") == 1, "explain shows no time for a job that is due")
    for job, change in (("other_owner", "ALTER TABLE cache_locks OWNER TO postgres; GRANT SELECT ON cache_locks TO app"),
                        ("other_columns", "ALTER TABLE cache_locks OWNER TO app; ALTER TABLE cache_locks RENAME expiration TO until"),
                        ("no_table", "DROP TABLE cache_locks")):
        worker = reserve(site, job)
        site.admin.rows(f"INSERT INTO cache_locks VALUES (%s, 'other', {NOW} + 600); {change}", f"{OVERLAP}App\\{job}:9")
        site.same(delayed_jobs(site, worker), set(), f"{job}: the job is requeued at once")


@scenario(LARAVEL, no_watcher=True)
def job_waits_only_for_a_lock_that_it_can_use(site):
    site.sql(CACHE)
    site.supervise()
    worker = reserve(site, "one_try", "two_tries", "any_tries", "ends_late")
    for job in worker.jobs:
        lock(site, f"{OVERLAP}App\\{job}:9", 600)
    lock(site, OVERLAP + r"App\ends_late:other", 1900)
    site.same(delayed_jobs(site, worker), {"two_tries", "any_tries", "ends_late"}, "a job without a try left waits for no lock")
    site.ok(site.db.value("SELECT available_at - expiration FROM jobs, cache_locks WHERE id = %s AND key LIKE '%%ends_late:9'",
                          site.ids["ends_late"]) in (0, 1), "a later lock does not use up the time until retryUntil")


@scenario(LARAVEL, no_watcher=True)
def listener_waits_only_with_the_middleware(site):
    listener = r"Illuminate\Events\CallQueuedListener"
    site.sql(CACHE)
    site.supervise()
    worker = reserve(site, "plain", "similar", "exclusive", commands={
        "plain": (listener, f'O:36:"{listener}":1:{{s:10:"middleware";a:0:{{}}}}'),
        "similar": (listener, f'O:36:"{listener}":1:{{s:10:"middleware";a:1:{{i:0;O:5:"Cache":1:{{s:12:"expiresAfter";i:600;}}}}}}'),
        "exclusive": (listener, f'O:36:"{listener}":1:{{s:10:"middleware";a:1:{{i:0;O:8:"Subclass":2:'
                                '{s:12:"releaseAfter";i:0;s:12:"expiresAfter";i:600;}}}')})
    lock(site, f"{OVERLAP}{listener}:9", 600)
    site.same(delayed_jobs(site, worker), {"exclusive"}, "a listener without the middleware waits for no other's lock")


@scenario(LARAVEL, only("no_watcher", because="the statement is a setup"), no_watcher=True)
def job_waits_for_no_deleted_lock(site):
    site.sql(CACHE)
    site.supervise()
    site.set_up("--kind", site.kind, "--then", "DELETE FROM public.cache_locks WHERE key LIKE '%freed:9'")
    worker = reserve(site, "freed", "kept")
    lock(site, OVERLAP + r"App\freed:9", 600)
    lock(site, OVERLAP + r"App\kept:9", 900)
    site.same(delayed_jobs(site, worker), {"kept"}, "a job whose lock --then has deleted is due at once")


@scenario(LARAVEL, only("no_watcher", because="nothing is recovered"), no_watcher=True)
def former_type_is_replaced(site):
    def type_after_a_setup(stored):
        site.set_up("--kind", site.kind, "--type", stored)
        site.set_up("--max-deaths", str(len(stored)))
        return site.listed("job", "job_kind")[0]

    site.sql(CACHE)
    site.environment["LOCK_SECONDS"] = "3000"
    site.set_up()
    site.hold("worker", "job")
    site.same(type_after_a_setup("payload::json OPERATOR(pg_catalog.->>) 'displayName'"), "Exclusive", "the default of 1.11.0 is replaced")
    site.same(type_after_a_setup("queue"), "default", "a user's own --type stays")


WAITS = only("laravel", "symfony_messenger", because="no other preset waits by default")
# The seconds of the default wait, the column of a running job, and a query for the wait of job %(id)s since its creation.
DEFAULTS = {"laravel": (90, "reserved_at", "SELECT available_at - created_at FROM jobs WHERE id = %(id)s"),
            "symfony_messenger": (301, "delivered_at",
                                  "SELECT date_part('epoch', available_at - created_at) FROM messenger_messages WHERE id = %(id)s")}


def wait_after_a_death(site, job):
    """The seconds from the job's creation until it is due again, and those that the death has taken."""
    begin = time.monotonic()
    site.hold(f"victim of {job}", job).kill()
    site.await_state(job, "waiting")
    return site.sql(DEFAULTS[site.kind][2], id=site.ids[job])[0][0], time.monotonic() - begin


def has_default_wait(site, job):
    wait, elapsed = wait_after_a_death(site, job)
    return -1 <= wait - DEFAULTS[site.kind][0] <= elapsed + 2


@scenario(WAITS, ci="all", no_watcher=True)
def job_waits_by_default(site):
    site.sql("DROP FUNCTION skip_wait CASCADE")
    said = site.ql3("attach", *site.source.attach_options, "--install-only", "--yes")
    site.supervise()
    site.hold("survivor", "kept")
    site.ok(has_default_wait(site, "lost"), "the job waits for the locks that its worker may have left")
    site.has(site.ql3("explain", site.kind, site.ids["lost"]), "which is due in", "explain says until when")
    site.sql(f"DELETE FROM {site.source.table} WHERE id = %(id)s", id=site.ids.pop("lost"))
    hung = site.hold("hung", "forced", options=("--no-freeze", "--lease", "6s"))
    site.await_renewal(hung)
    site.has(site.ql3("requeue", site.kind, site.ids["forced"], "--stop-worker", "--grace", "0s", "--reason", "it hangs", "--yes"), "is due in",
             "and so does requeue")
    site.sql(f"DELETE FROM {site.source.table} WHERE id = %(id)s", id=site.ids.pop("forced"))
    site.attach("--requeue", re.search(r'--requeue "(.*= available_at)"', said)[1], *["--install-only"] * (site.mode != "supervise"))
    site.same(wait_after_a_death(site, "at_once")[0], 0, "the option that the setup prints removes the wait")
    site.same(site.starts("kept"), ["survivor"], "the other job keeps running")


@scenario(LARAVEL, no_watcher=True)
def wait_does_not_outlast_retry_until(site):
    site.sql("DROP FUNCTION skip_wait CASCADE")
    site.supervise()
    site.same(delayed_jobs(site, reserve(site, "plain", "ends_soon", "ends_late")), {"plain", "ends_late"},
              "only a job whose retryUntil ends within the wait is due at once")


@scenario(LARAVEL, no_watcher=True)
def payload_is_searched_under_any_collation(site):
    site.sql("DROP FUNCTION skip_wait CASCADE")
    site.sql("CREATE COLLATION caseless (provider = icu, locale = 'und-u-ks-level2', deterministic = false)")
    site.sql("ALTER TABLE jobs ALTER payload TYPE text COLLATE caseless")
    site.supervise()
    site.same(delayed_jobs(site, reserve(site, "plain", "ends_soon")), {"plain"}, "both jobs are requeued, each by its retryUntil")


@scenario(LARAVEL, no_watcher=True)
def member_of_a_chain_or_batch_always_waits(site):
    site.sql("DROP FUNCTION skip_wait CASCADE")
    site.supervise()
    commands = {job: ("App\\Step", f'O:8:"App\\Step":2:{{{members}}}') for job, members in MEMBERS.items()}
    commands["encrypted"] = ("App\\Step", base64.b64encode(b'{"iv":"","value":"","mac":""}').decode())
    site.same(delayed_jobs(site, reserve(site, *commands, commands=commands)), {"chained", "batched", "encrypted"},
              "although its retryUntil ends within the wait")


@scenario(WAITS, only("no_watcher", because="the option is a setup"), ci="all", no_watcher=True)
def former_requeue_is_replaced(site):
    def stored_after_a_setup(text):
        site.set_up("--kind", site.kind, "--requeue", text)
        site.set_up("--kind", site.kind)
        return site.db.value("SELECT obj_description(%s::regproc)::json #>> '{job_table, options, requeue}'", site.own("requeue"))

    site.set_up()
    column = DEFAULTS[site.kind][1]
    site.has(stored_after_a_setup(f"{column} = NULL"), "available_at", "the default of 1.11 is replaced")
    own = f"{column} = NULL, available_at = created_at"
    site.same(stored_after_a_setup(own), own, "a user's own --requeue stays")


# The manual's recipe, its seconds, and the time at which the job %(id)s is due.
RECIPES = {"laravel": ("--preset laravel", 180, "SELECT to_timestamp(available_at) FROM jobs WHERE id = %(id)s"),
           "symfony_messenger": ("--preset symfony-messenger", 600, "SELECT available_at AT TIME ZONE 'UTC' FROM messenger_messages WHERE id = %(id)s"),
           "pg_boss": ("--kind pg_boss", 20, "SELECT start_after FROM pgboss.job WHERE id = %(id)s")}


@scenario(only(*RECIPES, because="the manual has no recipe for it"), only("no_watcher", because="the recipe is a setup"), ci="all", no_watcher=True)
def recipe_delays_the_requeue(site):
    selection, seconds, due = RECIPES[site.kind]
    section = Path(ROOT, "docs/2-deploy/queues.md").read_text().partition("## Locks and rate limits")[2]
    site.supervise()
    site.ql3(*shlex.split(re.search(rf"^    ql3 (setup {selection} .*)", section, re.M)[1]), "--yes")
    before = site.db.value("SELECT now()")
    victim = site.hold("victim", "job")
    site.add("other")
    others_start = site.sql(due, id=site.ids["other"])
    victim.kill()
    site.await_state("job", "waiting")
    site.same(site.sql(due, id=site.ids["other"]), others_start, "another job is not delayed")
    [(start,)] = site.sql(due, id=site.ids["job"])
    # Two of the tables store whole seconds.
    site.ok((start - before).total_seconds() > seconds - 1 and (start - site.db.value("SELECT now()")).total_seconds() < seconds + 1,
            f"the job waits for {seconds} s", f"from {before} to {start}")
    if site.kind == "pg_boss":
        policies = "singleton", "stately"
        victim = site.hold("second", "other", *policies)
        for policy in policies:
            site.sql("UPDATE pgboss.job SET policy = %(policy)s WHERE id = %(id)s", policy=policy, id=site.ids[policy])
        victim.kill()
        for policy in policies:
            site.await_state(policy, "waiting")
            [(start,)] = site.sql(due, id=site.ids[policy])
            site.ok((start - site.db.value("SELECT now()")).total_seconds() < seconds / 2, f"a {policy} queue's job does not", str(start))


@scenario(only("procrastinate", because="no other library has queueing locks"), no_watcher=True)
def queueing_lock_replaces_only_the_same_work(site):
    waiting = {"same": "task_name, args", "other_arguments": "task_name, '{}'", "other_task": "'other', args"}
    site.supervise()
    victim = site.hold("victim", "plain", *waiting)
    for job, work in waiting.items():
        site.sql(f"""UPDATE procrastinate_jobs SET queueing_lock = id WHERE id = %(id)s;
                     INSERT INTO procrastinate_jobs (queue_name, task_name, args, queueing_lock, scheduled_at)
                     SELECT queue_name, {work}, queueing_lock, now() + interval '1 day' FROM procrastinate_jobs WHERE id = %(id)s""",
                 id=site.ids[job])
    victim.kill()
    until(lambda: "running" not in map(site.state, site.ids), "the recovery")
    site.same({job: site.state(job) for job in site.ids}, {"plain": "waiting", "same": "failed", "other_arguments": "waiting", "other_task": "waiting"},
              "a crashed job yields only to a waiting one with its task and arguments")


@scenario(only("procrastinate", because="no other library has queueing locks"), no_watcher=True)
def next_run_replaces_a_periodic_one(site):
    # The age of the crashed job's time in seconds, the waiting job's other arguments, and whether the scheduler has made that job.
    cases = {"periodic": (0, "{}", True), "other_arguments": (0, '{"shop": 2}', True), "backfill": (300, "{}", True),
             "beside_a_backfill": (0, "{}", False)}
    site.supervise()
    victim = site.hold("victim", "plain", *cases)
    for job, (age, change, is_scheduled) in cases.items():
        site.sql("""UPDATE procrastinate_jobs
                       SET queueing_lock = id, task_name = %(job)s,
                           args = args || jsonb_build_object('timestamp', date_part('epoch', now())::bigint - %(age)s)
                     WHERE id = %(id)s;
                    WITH twin AS (
                      INSERT INTO procrastinate_jobs (queue_name, task_name, args, queueing_lock, scheduled_at)
                      SELECT queue_name, task_name, args || '{"timestamp": 2}' || %(change)s::jsonb, queueing_lock, now() + interval '1 day'
                        FROM procrastinate_jobs WHERE id = %(id)s RETURNING id)
                    INSERT INTO procrastinate_periodic_defers (task_name, defer_timestamp, job_id)
                    SELECT %(job)s, 2, CASE WHEN %(is_scheduled)s THEN id END FROM twin""",
                 id=site.ids[job], job=job, age=age, change=change, is_scheduled=is_scheduled)
    victim.kill()
    until(lambda: "running" not in map(site.state, site.ids), "the recovery")
    site.same({job: site.state(job) for job in site.ids}, dict.fromkeys(site.ids, "waiting") | {"periodic": "failed"},
              "only the time of two scheduled runs is left out of the comparison")


@scenario(only("solid_queue", because="no other library has concurrency slots that expire"), no_watcher=True)
def slot_covers_the_next_attempt(site):
    site.supervise()
    victim = site.hold("victim", "limited", "unlimited")
    site.sql(f"""UPDATE solid_queue_jobs SET concurrency_key = 'own' WHERE arguments = 'limited';
                 INSERT INTO solid_queue_semaphores VALUES ('own', 0, '2030-01-01'), ('other', 0, '2030-01-01');
                 UPDATE {site.own('attempts')} SET taken_at = taken_at - interval '2 min'""")
    victim.kill()
    for job in ("limited", "unlimited"):
        site.await_state(job, "waiting")
    site.same(site.sql("SELECT key, value, expires_at >= '2030-01-01 00:02', expires_at = '2030-01-01' FROM solid_queue_semaphores ORDER BY key"),
              [("other", 0, False, True), ("own", 0, True, False)], "the job keeps its slot, which gains the lost attempt's time")


@scenario(only("solid_queue", because="no other library has concurrency slots that expire"), ci="all", no_watcher=True)
def expired_slot_is_not_used(site):
    site.supervise()
    victim = site.hold("victim", "kept", "taken", "free", "deleted", "unlimited")
    site.sql("""UPDATE solid_queue_jobs SET concurrency_key = arguments WHERE arguments <> 'unlimited';
                INSERT INTO solid_queue_semaphores
                VALUES ('kept', 0, '2030-01-01', 'epoch'), ('taken', 0, '2030-01-01', '2029-01-01'), ('free', 1, '2030-01-01', '2029-01-01')""")
    victim.kill()
    until(lambda: not site.sql("SELECT FROM solid_queue_claimed_executions"), "the recovery")
    site.same({state: sorted(job for (job,) in site.sql(f"SELECT arguments FROM solid_queue_jobs WHERE id IN (SELECT job_id FROM solid_queue_{state}_executions)"))
               for state in ("ready", "blocked", "scheduled")},
              {"ready": ["free", "kept", "unlimited"], "blocked": ["deleted", "taken"], "scheduled": []},
              "a job is ready only with a slot, and none is left to the dispatcher, which may discard it")
    site.same(site.sql("SELECT key, value, expires_at > '2030-01-01' FROM solid_queue_semaphores ORDER BY key"),
              [("free", 0, True), ("kept", 0, True), ("taken", 0, False)], "the free slot is taken, and only a job's own slot is extended")


@scenario(only("solid_queue", because="no other library has concurrency slots that expire"), no_watcher=True)
def locked_slot_delays_no_requeue(site):
    site.supervise()
    victim = site.hold("victim", "limited", "unlimited")
    site.sql("""UPDATE solid_queue_jobs SET concurrency_key = 'own' WHERE arguments = 'limited';
                INSERT INTO solid_queue_semaphores VALUES ('own', 0, '2030-01-01')""")
    enqueuer = site.connect()
    enqueuer.rows("BEGIN; SELECT FROM solid_queue_semaphores FOR UPDATE")
    victim.kill()
    for job in ("limited", "unlimited"):
        site.await_state(job, "waiting")
    site.same(site.sql("SELECT value FROM solid_queue_semaphores"), [(0,)], "both jobs are requeued while an enqueuer has the slot's row")
    enqueuer.rows("ROLLBACK")
