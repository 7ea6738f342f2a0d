-- Of the jobs that share a lock, only the first may run. A job without scheduled_at is due from
-- its last event.
CREATE VIEW ql3_inline.waiting AS
SELECT queue_name::text, count(*),
       least(min(scheduled_at),
             (SELECT max(at) FROM ql3_queue.procrastinate_events
               WHERE job_id = (SELECT min(j.id) FILTER (WHERE j.scheduled_at IS NULL))))
  FROM (SELECT id, queue_name, scheduled_at, status FROM ql3_queue.jobs
         WHERE status = 'todo' AND lock IS NULL
        UNION ALL
        (SELECT DISTINCT ON (lock) id, queue_name, scheduled_at, status FROM ql3_queue.jobs
          WHERE status IN ('todo', 'doing') AND lock IS NOT NULL
          ORDER BY lock, status = 'todo', priority DESC, id)) AS j
 WHERE status = 'todo' AND (scheduled_at IS NULL OR scheduled_at <= now())
 GROUP BY queue_name;

CREATE VIEW ql3_inline.taken AS
SELECT (SELECT queue_name::text FROM ql3_queue.jobs WHERE id = a.job_id)
  FROM (SELECT NULL::bigint AS job_id, NULL::timestamptz AS taken_at) AS none,
       LATERAL (SELECT job_id FROM ql3_optional.records AS r WHERE taken_at > ql3_given.since()) AS a
 UNION ALL
SELECT (SELECT queue_name::text FROM ql3_queue.jobs WHERE id = e.job_id)
  FROM (SELECT * FROM ql3_queue.procrastinate_events ORDER BY id DESC LIMIT 200000) AS e
 WHERE type = 'started' AND at > ql3_given.since();

CREATE VIEW ql3_inline.running AS
SELECT id::text,
       NOT EXISTS (SELECT FROM (SELECT NULL::bigint AS job_id, NULL::integer AS attempts) AS none,
                               LATERAL (SELECT FROM ql3_optional.records AS a
                                         WHERE job_id = j.id AND attempts = j.attempts) AS recorded),
       worker_id::text,
       (SELECT max(at) FROM ql3_queue.procrastinate_events WHERE job_id = j.id AND type = 'started'),
       (SELECT last_heartbeat FROM ql3_queue.procrastinate_workers WHERE id = j.worker_id)
  FROM ql3_queue.jobs AS j WHERE id = ANY (ql3_given.ids()::bigint[]) AND status = 'doing';

CREATE VIEW ql3_inline.fate AS
SELECT job.* FROM (SELECT false AS abort_requested, NULL::text AS queueing_lock) AS in_other_releases,
LATERAL (
  SELECT id::text, abort_requested AS is_withdrawn,
         CASE WHEN queueing_lock IS NOT NULL THEN ql3_home.has_twin(id) END AS has_twin
    FROM ql3_queue.jobs WHERE id = ANY (ql3_given.ids()::bigint[]) AND status = 'doing') AS job;

CREATE VIEW ql3_inline.unfinished AS
SELECT id::text FROM ql3_queue.jobs WHERE id = ANY (ql3_given.ids()::bigint[]) AND status IN ('todo', 'doing');

CREATE VIEW ql3_inline.state AS
SELECT CASE status WHEN 'todo' THEN 'waiting' WHEN 'doing' THEN 'running' ELSE status::text END FROM ql3_queue.jobs
 WHERE id = (SELECT given::bigint FROM unnest(ql3_given.ids()::text[]) AS given WHERE given ~ '^[0-9]{1,18}$');

CREATE VIEW ql3_inline.failed AS
SELECT id::text FROM ql3_queue.jobs WHERE id = ANY (ql3_given.ids()::bigint[]) AND status = 'failed';
