-- Without a node, no process makes scheduled and retryable jobs available. Oban keeps a pause in
-- memory, unless its engine has the table oban_producers.
CREATE VIEW ql3_inline.waiting AS
SELECT * FROM (SELECT queue::text, count(*), min(scheduled_at) AT TIME ZONE 'UTC' FROM ql3_queue.jobs
                WHERE state IN ('available', 'retryable', 'scheduled')
                  AND scheduled_at <= now() AT TIME ZONE 'UTC'
                GROUP BY queue OFFSET 0) AS j
 WHERE NOT EXISTS (SELECT FROM (SELECT NULL::text AS queue, NULL::jsonb AS meta) AS none,
                               LATERAL (SELECT FROM ql3_optional.oban_producers AS p
                                         WHERE queue = j.queue AND meta ->> 'paused' = 'true') AS paused);

-- Oban Pro has limits across nodes.
CREATE VIEW ql3_inline.hidden_limits AS
SELECT DISTINCT queue::text FROM ql3_queue.jobs WHERE state = 'executing';

CREATE VIEW ql3_inline.taken AS
SELECT queue::text FROM ql3_queue.jobs
 WHERE state IN ('executing', 'completed', 'available', 'retryable', 'scheduled', 'discarded', 'cancelled')
   AND attempted_at IS NOT NULL AND attempted_at AT TIME ZONE 'UTC' > ql3_given.since();

-- A paused producer sends no query, like one that no node has started. A leader renews its lease
-- in oban_peers every 15 s, which at least shows that Oban runs.
CREATE VIEW ql3_inline.hidden_pause AS
SELECT CASE WHEN NOT EXISTS (SELECT FROM ql3_optional.oban_producers AS p)
            THEN EXISTS (SELECT FROM ql3_optional.oban_peers AS p WHERE expires_at > now() AT TIME ZONE 'UTC') END
  FROM (SELECT NULL::timestamp AS expires_at) AS none;

CREATE VIEW ql3_inline.fate AS
SELECT id::text, attempt >= max_attempts AS is_last
  FROM ql3_queue.jobs WHERE id = ANY (ql3_given.ids()::bigint[]) AND state = 'executing';

CREATE VIEW ql3_inline.unfinished AS
SELECT id::text FROM ql3_queue.jobs
 WHERE id = ANY (ql3_given.ids()::bigint[]) AND state NOT IN ('completed', 'discarded', 'cancelled');

CREATE VIEW ql3_inline.state AS
SELECT state::text FROM ql3_queue.jobs
 WHERE id = (SELECT given::bigint FROM unnest(ql3_given.ids()::text[]) AS given WHERE given ~ '^[0-9]{1,18}$');

-- Lifeline, whose limit is in the configuration, leaves no error and keeps scheduled_at. A snooze
-- leaves no error either, but moves scheduled_at to the next attempt.
CREATE VIEW ql3_inline.timeouts AS
SELECT id::text, attempted_at AT TIME ZONE 'UTC', NULL::interval, attempted_at AT TIME ZONE 'UTC'
  FROM ql3_queue.jobs
 WHERE state = 'executing' AND attempt > 1 AND NOT coalesce(meta ? 'snoozed', false)
   AND attempted_at > scheduled_at + interval '5 minutes'
   AND (to_jsonb(errors) -> -1 ->> 'attempt') IS DISTINCT FROM (attempt - 1)::text;

CREATE VIEW ql3_inline.failed AS
SELECT id::text FROM ql3_queue.jobs WHERE id = ANY (ql3_given.ids()::bigint[]) AND state = 'discarded';

-- In Elixir, the pruner deletes a discarded job after 60 s.
CREATE VIEW ql3_inline.pruned AS
SELECT unnest(ql3_given.ids()::text[])
EXCEPT
SELECT id::text FROM ql3_queue.jobs WHERE id = ANY (ql3_given.ids()::bigint[]);
