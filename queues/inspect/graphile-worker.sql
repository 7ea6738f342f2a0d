-- The jobs of a named queue run one at a time.
-- Section: waiting
SELECT ''::text, count(*), min(run_at) FROM @table@
 WHERE is_available AND run_at <= now()
   AND (job_queue_id IS NULL
        OR job_queue_id NOT IN (SELECT id FROM @schema@._private_job_queues WHERE NOT is_available))

-- Section: taken
@noted_take@ OR EXISTS (SELECT FROM @table@ WHERE locked_at > @since@)

-- Other tasks may be running while no worker has this one. A job behind a backlog is left out.
-- Section: stranded
SELECT j.id::text, greatest(d.died_at, j.run_at)
  FROM @home@.@prefix@_deaths AS d JOIN @table@ AS j ON j.id = d.job_id::bigint
 WHERE NOT d.failed AND j.is_available AND j.xmin = d.xmin AND j.job_queue_id IS NULL
   AND greatest(d.died_at, j.run_at) < @since@
   AND NOT EXISTS (SELECT FROM @table@ AS ahead
                    WHERE is_available AND run_at <= now() AND job_queue_id IS NULL
                      AND (priority, run_at) < (j.priority, j.run_at))

-- Section: taker
(SELECT host || ':' || pid FROM @home@.ql3_workers WHERE id = t.worker)

-- Section: running
SELECT id::text, false, locked_by::text, locked_at, NULL::timestamptz FROM @table@
 WHERE id = ANY (@ids@::bigint[]) AND locked_at IS NOT NULL

-- Section: unfinished
SELECT id::text FROM @table@
 WHERE id = ANY (@ids@::bigint[]) AND (locked_at IS NOT NULL OR attempts < max_attempts)
