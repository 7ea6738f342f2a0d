"""How each queue adds, fetches and finishes many jobs in one statement, with its schema in the search path."""

from dataclasses import dataclass


@dataclass(frozen=True)
class Batch:
    add: str  # %(count)s
    fetch: str  # %(count)s, and the worker's %(name)s, %(host)s and %(pid)s; returns the IDs first
    finish: str  # %(ids)s
    running: str  # what follows FROM


def waiting(table: str, condition: str, order: str) -> str:
    return f"ANY (ARRAY(SELECT id FROM {table} WHERE {condition} ORDER BY {order} LIMIT %(count)s FOR UPDATE SKIP LOCKED))"


SERIES = "FROM generate_series(1, %(count)s)"
BATCHES = {
    "graphile_worker": Batch(
        f"INSERT INTO _private_jobs (task_id) SELECT 1 {SERIES}",
        f"""UPDATE _private_jobs SET attempts = attempts + 1, locked_at = now(), locked_by = 'pool-' || %(name)s
             WHERE id = {waiting("_private_jobs", "is_available AND run_at <= now()", "priority, run_at")} RETURNING id""",
        "DELETE FROM _private_jobs WHERE id = ANY (%(ids)s::bigint[])",
        "_private_jobs WHERE locked_at IS NOT NULL"),
    "oban": Batch(
        f"INSERT INTO oban_jobs (worker) SELECT 'Mail' {SERIES}",
        f"""UPDATE oban_jobs SET state = 'executing', attempt = attempt + 1, attempted_at = timezone('UTC', now()),
                                 attempted_by = ARRAY[%(name)s::text]
             WHERE id = {waiting("oban_jobs", "state = 'available' AND queue = 'default'", "scheduled_at, id")} RETURNING id""",
        "UPDATE oban_jobs SET state = 'completed' WHERE id = ANY (%(ids)s::bigint[])",
        "oban_jobs WHERE state = 'executing'"),
    "pg_boss": Batch(
        f"INSERT INTO job (name) SELECT 'job' {SERIES}",
        f"""UPDATE job SET state = 'active', started_on = now(), retry_count = retry_count + (started_on IS NOT NULL)::int
             WHERE name = 'job' AND id = {waiting("job", "name = 'job' AND state < 'active' AND NOT blocked", "start_after")}
            RETURNING id""",
        "UPDATE job SET state = 'completed', completed_on = now() WHERE name = 'job' AND id = ANY (%(ids)s::text[]::uuid[])",
        "job WHERE state = 'active'"),
    "procrastinate": Batch(
        f"INSERT INTO procrastinate_jobs (queue_name, task_name) SELECT 'default', 'job' {SERIES}",
        f"""UPDATE procrastinate_jobs SET status = 'doing'
             WHERE id = {waiting("procrastinate_jobs", "status = 'todo'", "priority DESC, id")} RETURNING id""",
        "SELECT procrastinate_finish_job_v1(id, 'succeeded', false) FROM unnest(%(ids)s::bigint[]) AS id",
        "procrastinate_jobs WHERE status = 'doing'"),
    "river": Batch(
        f"INSERT INTO river_job (kind, args, max_attempts) SELECT 'job', '{{}}', 25 {SERIES}",
        f"""UPDATE river_job SET state = 'running', attempt = attempt + 1, attempted_at = now(),
                                 attempted_by = array_append(attempted_by, %(name)s::text)
             WHERE id = {waiting("river_job", "state = 'available' AND queue = 'default'", "priority, scheduled_at, id")}
            RETURNING id""",
        "UPDATE river_job SET state = 'completed', finalized_at = now() WHERE id = ANY (%(ids)s::bigint[])",
        "river_job WHERE state = 'running'"),
    "solid_queue": Batch(
        f"""WITH added AS (INSERT INTO solid_queue_jobs (queue_name) SELECT 'default' {SERIES} RETURNING id)
            INSERT INTO solid_queue_ready_executions (job_id, queue_name, created_at)
            SELECT id, 'default', localtimestamp FROM added""",
        f"""WITH taken AS (DELETE FROM solid_queue_ready_executions
                            WHERE id = {waiting("solid_queue_ready_executions", "true", "id")} RETURNING job_id),
                 process AS (INSERT INTO solid_queue_processes VALUES (-%(pid)s::int, %(host)s, %(pid)s) ON CONFLICT DO NOTHING)
            INSERT INTO solid_queue_claimed_executions (job_id, process_id, created_at)
            SELECT job_id, -%(pid)s::int, localtimestamp FROM taken RETURNING job_id""",
        "DELETE FROM solid_queue_claimed_executions WHERE job_id = ANY (%(ids)s::bigint[])",
        "solid_queue_claimed_executions"),
}
