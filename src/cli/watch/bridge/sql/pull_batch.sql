-- Compares one batch of the source with the mirror. The jobs of live workers are only counted, and
-- only new and changed rows travel.
WITH @batch@,
listed AS MATERIALIZED (
  SELECT id, lost_at, alive,
         id::text IN (SELECT unnest(@requested@::text[]) UNION ALL
                      SELECT id FROM @home@.ql3_watch_holds WHERE kind = @kind@) AS named
    FROM (SELECT hashtextextended(worker, 0) = ANY (@alive@::bigint[]) AS alive,
                 unnest(ids) AS id, unnest(lost_ats) AS lost_at
            FROM (@workers@) AS workers) AS jobs
), wanted AS MATERIALIZED (
  SELECT id FROM listed WHERE named
  UNION ALL
  (SELECT id FROM listed WHERE NOT alive AND NOT named ORDER BY lost_at, id LIMIT @room@)
), jobs AS MATERIALIZED (@jobs@)
SELECT (SELECT json_agg(job) FROM jobs AS job WHERE hash NOT IN (SELECT unnest(@known@::bigint[]))),
       (SELECT json_agg(hash) FROM jobs),
       count(*) FILTER (WHERE alive AND NOT named), count(*) FILTER (WHERE NOT alive AND NOT named),
       @next@
  FROM listed
