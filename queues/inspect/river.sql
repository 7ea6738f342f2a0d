-- Without a client, no process makes scheduled and retryable jobs available.
CREATE VIEW ql3_inline.waiting AS
SELECT * FROM (SELECT queue::text, count(*), min(scheduled_at) FROM ql3_queue.jobs
                WHERE state IN ('available', 'retryable', 'scheduled') AND scheduled_at <= now()
                GROUP BY queue OFFSET 0) AS j
 WHERE NOT EXISTS (SELECT FROM (SELECT NULL::text AS name, NULL::timestamptz AS paused_at) AS none,
                               LATERAL (SELECT FROM ql3_optional.river_queue AS q
                                         WHERE name = j.queue AND paused_at IS NOT NULL) AS paused);

-- River Pro has limits across clients.
CREATE VIEW ql3_inline.hidden_limits AS
SELECT DISTINCT queue::text FROM ql3_queue.jobs WHERE state = 'running';

CREATE VIEW ql3_inline.taken AS
SELECT queue::text FROM ql3_queue.jobs
 WHERE state IN ('running', 'available', 'retryable', 'scheduled')
   AND attempted_at > ql3_given.since() AND finalized_at IS NULL
 UNION ALL
SELECT queue::text FROM ql3_queue.jobs
 WHERE state IN ('completed', 'cancelled', 'discarded') AND finalized_at > ql3_given.since()
   AND attempted_at > ql3_given.since();

CREATE VIEW ql3_inline.fate AS
SELECT id::text, attempt >= max_attempts AS is_last, metadata ->> 'cancel_attempted_at' IS NOT NULL AS is_withdrawn
  FROM ql3_queue.jobs WHERE id = ANY (ql3_given.ids()::bigint[]) AND state = 'running';

CREATE VIEW ql3_inline.unfinished AS
SELECT id::text FROM ql3_queue.jobs WHERE id = ANY (ql3_given.ids()::bigint[]) AND finalized_at IS NULL;

CREATE VIEW ql3_inline.state AS
SELECT state::text FROM ql3_queue.jobs
 WHERE id = (SELECT given::bigint FROM unnest(ql3_given.ids()::text[]) AS given WHERE given ~ '^[0-9]{1,18}$');

-- The rescuer's limit is in the client's configuration.
CREATE VIEW ql3_inline.timeouts AS
SELECT id::text, attempted_at, NULL::interval, (errors[cardinality(errors)] ->> 'at')::timestamptz
  FROM ql3_queue.jobs
 WHERE state = 'running' AND errors[cardinality(errors)] ->> 'error' LIKE 'Stuck job rescued by%'
   AND errors[cardinality(errors)] ->> 'attempt' = (attempt - 1)::text;

CREATE VIEW ql3_inline.failed AS
SELECT id::text FROM ql3_queue.jobs WHERE id = ANY (ql3_given.ids()::bigint[]) AND state = 'discarded';
