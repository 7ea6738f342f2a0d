-- The limit of a group is known only to the workers, so a group with an active job counts as full.
-- A dead letter queue often has no worker on purpose.
CREATE VIEW ql3_inline.waiting AS
SELECT w.* FROM (SELECT false AS blocked, NULL::text AS group_id, NULL::timestamptz AS paused_on)
                AS in_older_releases,
LATERAL (
  SELECT name::text, count(*), min(greatest(start_after, created_on)) FROM ql3_queue.jobs
   WHERE state < 'active' AND NOT blocked AND start_after <= now()
     AND name NOT IN (SELECT name FROM ql3_queue.queue WHERE paused_on IS NOT NULL
                      UNION SELECT dead_letter FROM ql3_queue.queue WHERE dead_letter <> name)
     AND (group_id IS NULL OR (name, group_id) NOT IN (
            SELECT name, group_id FROM ql3_queue.jobs WHERE state = 'active' AND group_id IS NOT NULL))
     AND (coalesce(policy, '') NOT IN ('singleton', 'stately', 'key_strict_fifo')
          OR policy = 'key_strict_fifo' AND state = 'retry'
          OR (name, coalesce(singleton_key, '')) NOT IN (
               SELECT name, coalesce(singleton_key, '') FROM ql3_queue.jobs
                WHERE state = 'active' AND policy IN ('singleton', 'stately')
                   OR state IN ('active', 'retry', 'failed') AND policy = 'key_strict_fifo'))
   GROUP BY name) AS w;

-- A failed job keeps its key in a key_strict_fifo queue, and a flow's jobs wait for their parents to complete.
CREATE VIEW ql3_inline.blocked AS
SELECT failed.id::text, j.id::text, greatest(j.start_after, j.created_on)
  FROM ql3_queue.jobs AS failed JOIN ql3_queue.jobs AS j USING (name, singleton_key)
 WHERE name = ANY (ARRAY(SELECT name FROM ql3_queue.queue WHERE policy = 'key_strict_fifo'))
   AND failed.state = 'failed' AND failed.policy = 'key_strict_fifo' AND j.state < 'active'
 UNION ALL
SELECT failed.id::text, j.id::text, greatest(j.start_after, j.created_on)
  FROM (VALUES (NULL::text, NULL::uuid, NULL::text, NULL::uuid))
       AS in_older_releases (parent_name, parent_id, child_name, child_id),
       LATERAL (SELECT parent_name, parent_id, child_name, child_id FROM ql3_optional.job_dependency AS d) AS d
  JOIN ql3_queue.jobs AS failed ON (failed.name, failed.id) = (d.parent_name, d.parent_id)
  JOIN ql3_queue.jobs AS j ON (j.name, j.id) = (d.child_name, d.child_id)
 WHERE failed.state = 'failed' AND j.state < 'active';

CREATE VIEW ql3_inline.taken AS
SELECT name::text FROM ql3_queue.jobs
 WHERE state IN ('retry', 'active', 'completed', 'cancelled', 'failed')
   AND started_on > ql3_given.since() AND num_nonnulls(started_on) > 0
 UNION ALL
SELECT recorded.queue FROM (SELECT NULL::text AS queue, NULL::timestamptz AS started_on) AS none,
       LATERAL (SELECT queue FROM ql3_optional.records AS a WHERE started_on > ql3_given.since()) AS recorded;

CREATE VIEW ql3_inline.running AS
SELECT r.* FROM (SELECT NULL::timestamptz AS heartbeat_on) AS in_older_releases,
LATERAL (SELECT id::text, false, NULL::text, started_on, heartbeat_on FROM ql3_queue.jobs
          WHERE name = ANY (ARRAY(SELECT name FROM ql3_queue.queue)) AND id = ANY (ql3_given.ids()::uuid[])
            AND state = 'active') AS r;

-- Of the policies, only stately lets a job be active while another with its key is in state retry.
CREATE VIEW ql3_inline.fate AS
SELECT id::text, id || '/' || name AS job_key, retry_count >= retry_limit AS is_last,
       policy = 'stately' AND EXISTS (
         SELECT FROM ql3_queue.jobs AS other
          WHERE other.name = j.name AND other.policy = 'stately' AND other.state = 'retry'
            AND coalesce(other.singleton_key, '') = coalesce(j.singleton_key, '')) AS lacks_place
  FROM ql3_queue.jobs AS j
 WHERE name = ANY (ARRAY(SELECT name FROM ql3_queue.queue)) AND id = ANY (ql3_given.ids()::uuid[])
   AND state = 'active';

CREATE VIEW ql3_inline.unfinished AS
SELECT id::text FROM ql3_queue.jobs
 WHERE name = ANY (ARRAY(SELECT name FROM ql3_queue.queue)) AND id = ANY (ql3_given.ids()::uuid[])
   AND state <= 'active';

CREATE VIEW ql3_inline.state AS
SELECT CASE WHEN state < 'active' THEN 'waiting' ELSE state::text END FROM ql3_queue.jobs
 WHERE name = ANY (ARRAY(SELECT name FROM ql3_queue.queue))
   AND id = (SELECT given::uuid FROM unnest(ql3_given.ids()::text[]) AS given
              WHERE given ~ '^[0-9a-fA-F]{8}(-?[0-9a-fA-F]{4}){6}$');

-- A handler keeps running after its timeout. The retry keeps the failure as its output.
CREATE VIEW ql3_inline.timeouts AS
SELECT r.* FROM (SELECT NULL::integer AS expire_seconds, NULL::interval AS expire_in) AS in_other_releases,
LATERAL (SELECT id::text, started_on, coalesce(expire_seconds * interval '1 second', expire_in),
                CASE WHEN retry_count > 0 AND coalesce(output #>> '{value, message}', output ->> 'message')
                          ~ '^(job (timed out|heartbeat timeout|failed by timeout)|handler execution exceeded)'
                     THEN least(start_after, started_on) END
           FROM ql3_queue.jobs WHERE state = 'active' AND num_nonnulls(started_on) > 0) AS r;

-- A key is ID/QUEUE.
CREATE VIEW ql3_inline.failed AS
SELECT job_key FROM unnest(ql3_given.ids()::text[]) AS job_key
 WHERE (SELECT state = 'failed' FROM ql3_queue.jobs WHERE name = substr(job_key, 38) AND id = left(job_key, 36)::uuid);

-- Before the queue's retention has passed, only the application deletes a job. Release 10 archives it after 12 hours.
CREATE VIEW ql3_inline.pruned AS
SELECT d.job_id FROM ql3_home.deaths AS d JOIN ql3_queue.queue AS q ON q.name = substr(d.job_id, 38) COLLATE "default"
 WHERE d.job_id = ANY (ql3_given.ids()::text[])
   AND d.died_at < now() - nullif(coalesce((to_jsonb(q) ->> 'deletion_seconds')::integer, 43200), 0) * interval '1 s'
   AND (SELECT true FROM ql3_queue.jobs WHERE name = q.name AND id = left(d.job_id, 36)::uuid) IS NULL;

-- A retry of the job and a redrive of its dead letter would each run it. redrive() can select a letter from 12.35,
-- whose schema is 43. Older letters may not name their job. In an ordered queue, a redriven copy would be last.
CREATE VIEW ql3_inline.retry_advice AS
SELECT CASE WHEN letter.is_waiting AND j.policy = 'key_strict_fifo'
            THEN format('To retry it, delete its dead letter with boss.deleteJob(%s, "%s"), and call boss.retry(%s, "%s").',
                        to_json(j.dead_letter), letter.id, to_json(j.name), j.id)
            WHEN letter.is_waiting AND (SELECT max(version::integer) FROM ql3_queue.version) >= 43
            THEN format('To retry it, call boss.redrive(%s, { ids: ["%s"] }), which moves its dead letter back.',
                        to_json(j.dead_letter), letter.id)
            WHEN letter.is_waiting OR NOT to_jsonb(j) ? 'source_id'
            THEN format('To retry it, redrive its dead letter if that is still in the queue %s: send its data again, and delete it.',
                        to_json(j.dead_letter))
            WHEN letter.has_failed
            THEN format('Its dead letter %s in the queue %s has failed too, as after a rejected redrive. Its output has the cause.',
                        letter.id, to_json(j.dead_letter))
            ELSE format('Its dead letter no longer waits in the queue %s, so it may have been redriven or handled.',
                        to_json(j.dead_letter)) END
       || ' ql3 cannot see a copy that was sent again, so check that none has run.'
  FROM (SELECT NULL::uuid AS source_id, NULL::text AS source_name) AS in_older_releases
 CROSS JOIN unnest(ql3_given.ids()::text[]) AS job_key
  LEFT JOIN LATERAL (
         SELECT id, state < 'active' AS is_waiting, state = 'failed' AS has_failed FROM ql3_queue.jobs
          WHERE name = (SELECT dead_letter FROM ql3_queue.jobs WHERE name = substr(job_key, 38) AND id = left(job_key, 36)::uuid)
            AND source_id::text = left(job_key, 36) AND source_name = substr(job_key, 38)
          ORDER BY created_on DESC LIMIT 1) AS letter ON true
  JOIN ql3_queue.jobs AS j ON j.name = substr(job_key, 38) AND j.id = left(job_key, 36)::uuid
 WHERE j.dead_letter <> j.name;

-- These are the unique indexes of the queue policies. A redrive creates a new job.
CREATE VIEW ql3_inline.retry_note AS
SELECT CASE WHEN holder.id IS NULL
            THEN 'Later jobs with its key wait until it is retried, or deleted with boss.deleteJob.'
            ELSE format('Job %s now has its key. Wait until that job has run, or pg-boss rejects this one.', holder.id) END
  FROM unnest(ql3_given.ids()::text[]) AS job_key
  JOIN ql3_queue.jobs AS j ON j.name = substr(job_key, 38) AND j.id = left(job_key, 36)::uuid
  LEFT JOIN LATERAL (
         SELECT id FROM ql3_queue.jobs
          WHERE name = j.name AND policy = j.policy AND coalesce(singleton_key, '') = coalesce(j.singleton_key, '')
            AND (policy = 'exclusive' AND state <= 'active'
                 OR CASE WHEN j.dead_letter <> j.name THEN policy IN ('short', 'stately') AND state = 'created'
                         ELSE policy = 'stately' AND state = 'retry' END)
          LIMIT 1) AS holder ON true
 WHERE holder.id IS NOT NULL OR j.policy = 'key_strict_fifo';
