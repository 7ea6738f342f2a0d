-- What a private server has not loaded yet. It starts with the latest 10,000 requeues.
WITH others AS (
  SELECT *, NOT stopped AND seen_at > now() - interval '20 s' AS running,
         row_number() OVER (PARTITION BY NOT stopped AND seen_at > now() - interval '20 s'
                            ORDER BY seen_at DESC) AS nth
    FROM @home@.ql3_watch_reports WHERE @has_cache@ AND kind = @kind@ AND watcher <> @watcher@
), entries AS (
  SELECT first, least(last, first + 10000) AS last
    FROM (SELECT coalesce(max(entry), 0) AS last FROM @home@.ql3_watch_history) AS history,
         LATERAL (SELECT coalesce(@loaded_entry@, greatest(last - 10000, 0)) AS first) AS place)
SELECT (SELECT coalesce(json_agg(report), '[]') FROM (
          SELECT watcher, stopped, version, now() - seen_at AS seen, now() - checked_at AS checked,
                 now() - expires_at AS expired,
                 CASE WHEN NOT @loaded_versions@ @> jsonb_build_object(watcher, version)
                      THEN results END AS results
            -- The last results of stopped watchers still tell which workers were alive.
            FROM others WHERE running OR nth <= 3) AS report),
       (SELECT json_agg(h) FROM @home@.ql3_watch_history AS h
         WHERE @has_cache@ AND kind = @kind@
           AND (entry > (SELECT first FROM entries) AND entry <= (SELECT last FROM entries)
                AND supervisor IS DISTINCT FROM @watcher@
                OR id = ANY (@requested@))),
       (SELECT last FROM entries),
       (SELECT coalesce(bool_and(results IS NULL), false) FROM others WHERE running),
       EXISTS (SELECT FROM @home@.ql3_watch_reports
                WHERE (kind, watcher) = (@kind@, @watcher@) AND results IS NOT NULL)
