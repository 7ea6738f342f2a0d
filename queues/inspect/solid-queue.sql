-- Rails writes UTC, or local time with default_timezone = :local. The latest claim shows which.
CREATE VIEW ql3_inline.zone AS
SELECT coalesce((SELECT round((claimed_at - date_part('epoch', taken_at)) / 900) * interval '15 min'
                   FROM ql3_optional.records AS a WHERE taken_at IS NOT NULL AND claimed_at IS NOT NULL
                  ORDER BY taken_at DESC LIMIT 1), '0') AS shift
  FROM (SELECT NULL::float8 AS claimed_at, NULL::timestamptz AS taken_at) AS none;

-- Jobs at a concurrency limit are in a table of their own.
CREATE VIEW ql3_inline.waiting AS
SELECT j.queue_name::text, count(*), (min(due) - (SELECT shift FROM ql3_inline.zone AS z)) AT TIME ZONE 'UTC'
  FROM (SELECT queue_name, created_at FROM ql3_queue.solid_queue_ready_executions
        UNION ALL
        SELECT queue_name, scheduled_at FROM ql3_queue.solid_queue_scheduled_executions
         WHERE scheduled_at <= now() AT TIME ZONE 'UTC' + (SELECT shift FROM ql3_inline.zone AS z)) AS j (queue_name, due)
 GROUP BY j.queue_name
HAVING NOT EXISTS (SELECT FROM (SELECT NULL::text AS queue_name) AS none,
                               LATERAL (SELECT FROM ql3_optional.solid_queue_pauses AS p
                                         WHERE queue_name = j.queue_name) AS paused);

-- The order makes the planner use an index, although it expects many finished jobs.
CREATE VIEW ql3_inline.taken AS
SELECT j.queue_name::text FROM ql3_queue.jobs AS c JOIN ql3_queue.solid_queue_jobs AS j ON j.id = c.job_id
 WHERE c.created_at > ql3_given.since() AT TIME ZONE 'UTC' + (SELECT shift FROM ql3_inline.zone AS z)
 UNION ALL
SELECT finished.name FROM (SELECT NULL::timestamp AS finished_at) AS none,
       LATERAL (SELECT queue_name::text FROM ql3_queue.solid_queue_jobs
                 WHERE finished_at > ql3_given.since() AT TIME ZONE 'UTC' + (SELECT shift FROM ql3_inline.zone AS z)
                 ORDER BY finished_at DESC) AS finished (name);

CREATE VIEW ql3_inline.taker AS
SELECT id::text, hostname || ':' || pid FROM ql3_queue.solid_queue_processes;

CREATE VIEW ql3_inline.running AS
SELECT c.job_id::text,
       NOT EXISTS (SELECT FROM ql3_optional.records AS a WHERE claim_id = c.id AND taken_at IS NOT NULL),
       (SELECT hostname || ':' || pid FROM ql3_queue.solid_queue_processes WHERE id = c.process_id),
       (c.created_at - (SELECT shift FROM ql3_inline.zone AS z)) AT TIME ZONE 'UTC',
       (SELECT (last_heartbeat_at - (SELECT shift FROM ql3_inline.zone AS z)) AT TIME ZONE 'UTC'
          FROM ql3_queue.solid_queue_processes WHERE id = c.process_id)
  FROM ql3_queue.jobs AS c,
       (SELECT NULL::bigint AS claim_id, NULL::timestamptz AS taken_at,
               NULL::timestamp AS last_heartbeat_at) AS none
 WHERE c.job_id = ANY (ql3_given.ids()::bigint[]);

-- The source also lists a job that Solid Queue's supervisor has failed, which has no claim.
CREATE VIEW ql3_inline.fate AS
SELECT id::text FROM ql3_queue.solid_queue_jobs WHERE id = ANY (ql3_given.ids()::bigint[]);

CREATE VIEW ql3_inline.unfinished AS
SELECT job_id::text FROM (
  SELECT job_id FROM ql3_queue.jobs
  UNION ALL SELECT job_id FROM ql3_queue.solid_queue_ready_executions
  UNION ALL SELECT job_id FROM ql3_queue.solid_queue_scheduled_executions
  UNION ALL SELECT job_id FROM ql3_queue.solid_queue_blocked_executions) AS executions
 WHERE job_id = ANY (ql3_given.ids()::bigint[]);

CREATE VIEW ql3_inline.state AS
SELECT CASE WHEN to_jsonb(j) ->> 'finished_at' IS NOT NULL THEN 'finished'
            WHEN EXISTS (SELECT FROM ql3_queue.solid_queue_failed_executions WHERE job_id = j.id) THEN 'failed'
            WHEN EXISTS (SELECT FROM ql3_queue.jobs WHERE job_id = j.id) THEN 'running' ELSE 'waiting' END
  FROM ql3_queue.solid_queue_jobs AS j
 WHERE id = (SELECT given::bigint FROM unnest(ql3_given.ids()::text[]) AS given WHERE given ~ '^[0-9]{1,18}$');

CREATE VIEW ql3_inline.failed AS
SELECT job_id::text FROM ql3_queue.solid_queue_failed_executions WHERE job_id = ANY (ql3_given.ids()::bigint[]);
