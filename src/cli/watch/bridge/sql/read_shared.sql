-- What a private server has not loaded yet, with a row for each kind. It starts with the latest 10,000
-- requeues.
WITH reports AS MATERIALIZED (
  SELECT *, row_number() OVER (PARTITION BY kind, running ORDER BY seen_at DESC) AS nth
    FROM @home@.ql3_watch_reports,
         LATERAL (SELECT NOT stopped AND seen_at > now() - interval '20 s') AS state (running)
   WHERE @has_cache@ AND kind = ANY (@kinds@) AND watcher <> @watcher@
), history AS MATERIALIZED (
  SELECT coalesce(max(entry), 0) AS newest FROM @home@.ql3_watch_history)
SELECT (SELECT coalesce(json_agg(report), '[]') FROM (
          SELECT watcher, stopped, version, now() - seen_at AS seen, now() - checked_at AS checked,
                 now() - expires_at AS expired,
                 CASE WHEN NOT loaded.versions @> jsonb_build_object(watcher, version)
                      THEN results END AS results
            -- The last results of stopped watchers still tell which workers were alive.
            FROM reports WHERE kind = loaded.kind AND (running OR nth <= 3)) AS report),
       (SELECT json_agg(h) FROM @home@.ql3_watch_history AS h
         WHERE @has_cache@ AND (first < last OR @requested@ <> '{}') AND kind = loaded.kind
           AND (entry > first AND entry <= last AND supervisor IS DISTINCT FROM @watcher@
                OR id = ANY (@requested@))),
       last,
       (SELECT coalesce(bool_and(results IS NULL), false) FROM reports
         WHERE kind = loaded.kind AND running),
       loaded.kind IN (SELECT kind FROM @home@.ql3_watch_reports
                        WHERE watcher = @watcher@ AND results IS NOT NULL)
  FROM unnest(@kinds@, @loaded_versions@, @loaded_entries@)
         WITH ORDINALITY AS loaded (kind, versions, last_entry, place),
       history,
       LATERAL (SELECT coalesce(last_entry, greatest(newest - 10000, 0))) AS since (first),
       LATERAL (SELECT least(newest, first + 10000)) AS until (last)
 ORDER BY place
