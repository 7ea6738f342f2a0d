"""How each queue adds, fetches and finishes a job, as SQL that runs with the queue's schema in the search path."""

from dataclasses import dataclass


@dataclass(frozen=True)
class Queue:
    name: str
    schema: str
    table: str
    view: str
    transition: str
    records: str
    column: str  # one that the preset requires
    add: str
    fetch: str
    finish: str
    state: str  # running, ready, delayed or failed
    timeout_setting: str
    channel: str = ""
    stores_limit: bool = True
    uses_connection_name: bool = False
    is_real: bool = True

    @property
    def kind(self):
        return self.name.replace("-", "_")

    @property
    def home(self):
        return f"ql3_queue_{self.kind}"


GRAPHILE = Queue(
    "graphile-worker", "graphile_worker", "_private_jobs", "ql3_lost", "ql3_put_back",
    "ql3_graphile_worker_connections", "locked_by",
    add="INSERT INTO _private_jobs (task_id, max_attempts) VALUES (1, %(limit)s) RETURNING id",
    fetch="""UPDATE _private_jobs SET attempts = attempts + 1, locked_at = now(), locked_by = %(locker)s
              WHERE id = %(id)s""",
    finish="DELETE FROM _private_jobs WHERE id = %(id)s",
    state="""SELECT CASE WHEN locked_at IS NOT NULL THEN 'running' WHEN NOT is_available THEN 'failed'
                         WHEN run_at > now() THEN 'delayed' ELSE 'ready' END
               FROM _private_jobs WHERE id = %(id)s""",
    timeout_setting="4 hours", channel="jobs:insert")

OBAN = Queue(
    "oban", "public", "oban_jobs", "ql3_oban", "ql3_oban_put_back", "ql3_oban_attempts", "attempted_by",
    add="INSERT INTO oban_jobs (max_attempts) VALUES (%(limit)s) RETURNING id",
    fetch="""UPDATE oban_jobs SET state = 'executing', attempt = attempt + 1, attempted_at = timezone('UTC', now()),
                                  attempted_by = ARRAY[%(name)s, 'uuid'] WHERE id = %(id)s""",
    finish="UPDATE oban_jobs SET state = 'completed' WHERE id = %(id)s",
    state="""SELECT CASE WHEN state = 'executing' THEN 'running' WHEN state = 'available' THEN 'ready'
                         WHEN state = 'discarded' AND discarded_at IS NOT NULL THEN 'failed'
                         WHEN state = 'retryable' AND scheduled_at > timezone('UTC', now()) THEN 'delayed' END
               FROM oban_jobs WHERE id = %(id)s""",
    timeout_setting="rescue_after", channel="public.oban_insert", is_real=False)

PG_BOSS = Queue(
    "pg-boss", "pgboss", "job", "ql3_lost", "ql3_put_back", "ql3_pg_boss_attempts", "retry_count",
    add="INSERT INTO job (name, retry_limit, retry_delay) VALUES ('job', %(limit)s - 1, 60) RETURNING id",
    fetch="""UPDATE job SET state = 'active', started_on = now(),
                            retry_count = retry_count + (started_on IS NOT NULL)::int
              WHERE name = 'job' AND id = %(id)s""",
    finish="UPDATE job SET state = 'completed' WHERE name = 'job' AND id = %(id)s",
    state="""SELECT CASE WHEN state = 'active' THEN 'running' WHEN state <> 'retry' THEN state::text
                         WHEN start_after > now() THEN 'delayed' ELSE 'ready' END
               FROM job WHERE name = 'job' AND id = %(id)s""",
    timeout_setting="expireInSeconds", uses_connection_name=True)

PROCRASTINATE = Queue(
    "procrastinate", "public", "procrastinate_jobs", "ql3_procrastinate", "ql3_procrastinate_put_back",
    "ql3_procrastinate_attempts", "attempts",
    add="INSERT INTO procrastinate_jobs (queue_name, task_name) VALUES ('default', 'job') RETURNING id",
    fetch="UPDATE procrastinate_jobs SET status = 'doing' WHERE id = %(id)s",
    finish="SELECT procrastinate_finish_job_v1(%(id)s, 'succeeded', false)",
    state="""SELECT CASE WHEN status = 'doing' THEN 'running' WHEN status <> 'todo' THEN status::text
                         WHEN scheduled_at > now() THEN 'delayed' ELSE 'ready' END
               FROM procrastinate_jobs WHERE id = %(id)s""",
    timeout_setting="stalled_worker_timeout", channel="procrastinate_queue_v1#default",
    stores_limit=False, uses_connection_name=True)

RIVER = Queue(
    "river", "public", "river_job", "ql3_river", "ql3_river_put_back", "ql3_river_attempts", "attempted_by",
    add="INSERT INTO river_job (kind, args, max_attempts) VALUES ('job', '{}', %(limit)s) RETURNING id",
    fetch="""UPDATE river_job SET state = 'running', attempt = attempt + 1, attempted_at = now(),
                                  attempted_by = array_append(attempted_by, %(name)s) WHERE id = %(id)s""",
    finish="UPDATE river_job SET state = 'completed', finalized_at = now() WHERE id = %(id)s",
    state="""SELECT CASE WHEN state = 'available' AND scheduled_at <= now() THEN 'ready'
                         WHEN state IN ('retryable', 'scheduled') AND scheduled_at > now() THEN 'delayed'
                         WHEN state = 'discarded' THEN 'failed' ELSE state::text END
               FROM river_job WHERE id = %(id)s""",
    timeout_setting="RescueStuckJobsAfter", channel="public.river_insert")

SOLID_QUEUE = Queue(
    "solid-queue", "public", "solid_queue_claimed_executions", "ql3_solid_queue", "ql3_solid_queue_put_back",
    "ql3_solid_queue_attempts", "process_id",
    add="INSERT INTO solid_queue_jobs DEFAULT VALUES RETURNING id",
    fetch="""DELETE FROM solid_queue_ready_executions WHERE job_id = %(id)s;
             DELETE FROM solid_queue_scheduled_executions WHERE job_id = %(id)s;
             INSERT INTO solid_queue_processes (hostname, pid) VALUES (%(host)s, %(pid)s);
             INSERT INTO solid_queue_claimed_executions (job_id, process_id, created_at)
             VALUES (%(id)s, currval('solid_queue_processes_id_seq'), localtimestamp)""",
    finish="DELETE FROM solid_queue_claimed_executions WHERE job_id = %(id)s",
    state="""SELECT string_agg(state, ' and ') FROM (
               SELECT 'running', job_id FROM solid_queue_claimed_executions
               UNION ALL SELECT 'ready', job_id FROM solid_queue_ready_executions
               UNION ALL SELECT 'failed', job_id FROM solid_queue_failed_executions
               UNION ALL SELECT 'blocked', job_id FROM solid_queue_blocked_executions
               UNION ALL SELECT 'delayed', job_id FROM solid_queue_scheduled_executions
                          WHERE scheduled_at - localtimestamp BETWEEN '0' AND '1 hour'
             ) AS executions (state, job_id) WHERE job_id = %(id)s""",
    timeout_setting="process_alive_threshold", stores_limit=False, is_real=False)

QUEUES = (GRAPHILE, OBAN, PG_BOSS, PROCRASTINATE, RIVER, SOLID_QUEUE)
