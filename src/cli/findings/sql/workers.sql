-- One row of JSON arrays: the wrappers, and the sessions that have taken jobs.
-- Earlier revisions lack some columns, so whole rows are returned.
--
-- Short-lived workers leave thousands of rows. Of those that have ended and have no session left, a
-- finding needs only the latest.
--
-- A wrapper that has left its command's processes behind records no exit. Here it counts as ended.
WITH ended AS (
  SELECT left(id, 20) AS tag FROM (@incarnations@) AS i
   WHERE ended_at < now() - interval '1 min' ORDER BY ended_at DESC OFFSET 100
), left_out AS MATERIALIZED (
  TABLE ended EXCEPT SELECT left(application_name, 20) FROM pg_stat_activity)
SELECT (SELECT coalesce(json_agg(w), '[]') FROM (
          SELECT to_jsonb(i) AS whole, date_part('epoch', now() - coalesce(ended_at, left_at)) AS ended_age,
                 date_part('epoch', now() - renewed_at) AS silent_for,
                 coalesce(ended_at, left_at) IS NULL AND renewed_at + greatest(lease, '15 s') >= now()
                   AND to_jsonb(i) ->> 'presumed_at' IS NULL
                   -- A dump copies the reports of wrappers that have never seen this database.
                   AND ((to_jsonb(i) ->> 'renewed_in')::oid = read_from
                        AND (to_jsonb(i) ->> 'renewed_db')::oid
                            = (SELECT oid FROM pg_database WHERE datname = current_database())) IS NOT FALSE AS is_live,
                 -- In a long job, such a worker sends no statement, and only keeps its session.
                 ended_at IS NULL AND (to_jsonb(i) ->> 'worker_active_at')::timestamptz > CASE
                   WHEN left(id, 20) IN (SELECT left(application_name, 20) FROM pg_stat_activity)
                   THEN greatest(renewed_at + '6 s', least(renewed_at + '10 s', now() - interval '1 min'))
                   ELSE greatest(renewed_at + '6 s', now() - interval '1 min') END
                   -- A worker that was silent for long enough to be presumed dead has not outlived that.
                   AND ((to_jsonb(i) ->> 'worker_active_at')::timestamptz
                        < (to_jsonb(i) ->> 'presumed_at')::timestamptz) IS NOT TRUE AS is_outlived,
                 -- After a normal stop, a backend needs a moment to exit, and first finishes its statement.
                 -- A pooler keeps the idle session, with its name.
                 ended_at < now() - interval '3 s' AND EXISTS (
                   SELECT FROM pg_stat_activity AS a
                    WHERE left(a.application_name, 20) = left(i.id, 20)
                      AND (a.query_start < i.ended_at) IS NOT TRUE)
                 -- The session of a helper is no fault. A worker's has taken a job, and is still in use.
                 OR left_at IS NOT NULL AND EXISTS (
                   SELECT FROM (@takers@) AS t JOIN pg_stat_activity AS a ON left(a.application_name, 20) = left(i.id, 20)
                    WHERE left(t.client_name, 20) = left(i.id, 20)
                      AND (t.noted_at > left_at OR a.pid = t.backend AND a.query_start > left_at))
                 -- One that connects for each poll has no session most of the time.
                 OR left_at IS NOT NULL AND left(i.id, 20) IN (
                   SELECT left(t.client_name, 20) FROM (@takers@) AS t
                    WHERE t.noted_at > greatest(left_at, now() - interval '1 hour')) AS has_left_session,
                 date_part('epoch', now() - started_at) AS age, date_part('epoch', lease) AS lease,
                 date_part('epoch', (to_jsonb(i) ->> 'presume_after')::interval) AS presume_after,
                 floor(date_part('epoch', @closed_window@)) AS closed_window
            FROM (@incarnations@) AS i,
                 LATERAL (SELECT to_jsonb(i) -> 'has_worker' = 'false' AS has_no_worker OFFSET 0) AS stated,
                 LATERAL (SELECT CASE WHEN has_no_worker AND ended_at IS NULL AND to_jsonb(i) ->> 'wait_status' IS NOT NULL
                                      THEN renewed_at END AS left_at OFFSET 0) AS derived
           WHERE (left_at IS NOT NULL OR renewed_at > now() - interval '1 day' AND has_no_worker IS NOT TRUE)
             AND (ended_at IS NULL OR left(id, 20) NOT IN (TABLE left_out))
           ORDER BY host, pid) AS w) AS wrappers,
       (SELECT coalesce(json_agg(t), '[]') FROM (
          SELECT role, client_name, host(client_addr) AS address, backend, incarnation,
                 @taker@ AS worker, date_part('epoch', now() - noted_at) AS age
            FROM (@takers@) AS t
           WHERE id !~ '^(attach|inserter)' AND (left(client_name, 20) IN (TABLE left_out)) IS NOT TRUE
           ORDER BY noted_at DESC LIMIT 5000) AS t) AS takers
