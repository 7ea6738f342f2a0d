-- One row of JSON arrays: the wrappers, and the sessions that have taken jobs.
-- Earlier revisions lack some columns, so whole rows are returned.
SELECT (SELECT coalesce(json_agg(w), '[]') FROM (
          SELECT to_jsonb(i) AS whole, date_part('epoch', now() - ended_at) AS ended_age,
                 date_part('epoch', now() - renewed_at) AS silent_for,
                 ended_at IS NULL AND renewed_at + greatest(lease, '15 s') >= now()
                   AND to_jsonb(i) ->> 'presumed_at' IS NULL AS is_live,
                 ended_at IS NULL AND (to_jsonb(i) ->> 'worker_active_at')::timestamptz
                   > greatest(renewed_at + '6 s', now() - interval '1 min') AS is_outlived,
                 date_part('epoch', now() - started_at) AS age, date_part('epoch', lease) AS lease,
                 date_part('epoch', (to_jsonb(i) ->> 'presume_after')::interval) AS presume_after
            FROM (@incarnations@) AS i
           WHERE renewed_at > now() - interval '1 day' ORDER BY host, pid) AS w) AS wrappers,
       (SELECT coalesce(json_agg(t), '[]') FROM (
          SELECT role, client_name, host(client_addr) AS address, backend, incarnation,
                 @taker@ AS worker, date_part('epoch', now() - noted_at) AS age
            FROM (@takers@) AS t WHERE id !~ '^(attach|inserter)' ORDER BY noted_at DESC LIMIT 5000) AS t) AS takers
