-- Without a node, no process makes scheduled and retryable jobs available. Oban keeps a pause in
-- memory, unless its engine has the table oban_producers.
-- Section: waiting
SELECT j.queue::text, count(*), min(scheduled_at) AT TIME ZONE 'UTC' FROM @table@ AS j
 WHERE state IN ('available', 'retryable', 'scheduled') AND scheduled_at <= now() AT TIME ZONE 'UTC'
 GROUP BY j.queue
HAVING NOT EXISTS (SELECT FROM (SELECT NULL::text AS queue, NULL::jsonb AS meta) AS none,
                               LATERAL (SELECT FROM @optional:oban_producers@ AS p
                                         WHERE queue = j.queue AND meta ->> 'paused' = 'true') AS paused)

-- Section: taken
EXISTS (SELECT FROM @table@
         WHERE state IN ('executing', 'completed', 'available', 'retryable', 'scheduled',
                         'discarded', 'cancelled')
           AND queue = w.queue AND attempted_at IS NOT NULL
           AND attempted_at AT TIME ZONE 'UTC' > @since@)
OR EXISTS (SELECT FROM (SELECT NULL::bigint AS job_id, NULL::timestamptz AS taken_at) AS none,
                       LATERAL (SELECT job_id FROM @optional_records@ AS r WHERE taken_at > @since@) AS a
            WHERE NOT EXISTS (SELECT FROM @table@ WHERE id = a.job_id))

-- Section: unfinished
SELECT id::text FROM @table@
 WHERE id = ANY (@ids@::bigint[]) AND state NOT IN ('completed', 'discarded', 'cancelled')
