-- Compares one batch of the source with the mirror. The jobs of live workers are only counted, and
-- only new and changed rows travel.
WITH @batch@,
workers AS MATERIALIZED (SELECT *, hashtextextended(worker, 0) AS hash FROM (@workers@) AS grouped),
listed AS MATERIALIZED (
  SELECT id, lost_at, alive, hash AS worker_hash,
         id::text IN (SELECT unnest(@requested@) UNION ALL
                      SELECT id FROM @home@.ql3_watch_holds WHERE kind = @kind@) AS named
    FROM (SELECT hash, hash IN (SELECT unnest(@alive@)) AS alive,
                 unnest(ids) AS id, unnest(lost_ats) AS lost_at
            FROM workers) AS jobs
), wanted AS MATERIALIZED (
  SELECT id FROM listed WHERE named
  UNION ALL
  (SELECT id FROM listed WHERE NOT alive AND NOT named ORDER BY lost_at, id LIMIT @room@)
), oldest AS MATERIALIZED (
  SELECT id, lost_at, worker_hash FROM listed WHERE alive AND NOT named
   ORDER BY lost_at, id LIMIT @oldest_room@
), oldest_details AS MATERIALIZED (
  SELECT jsonb_object_agg(id, (SELECT jsonb_object_agg(key, left(source ->> key, 255))
                                 FROM unnest(@detail_columns@::text[]) AS key WHERE source ? key))
    FROM (@oldest_jobs@) AS job
), jobs AS MATERIALIZED (@jobs@)
SELECT (SELECT string_agg(to_json(job)::text, chr(10)) FROM jobs AS job
         WHERE hash NOT IN (SELECT unnest(@known@))),
       (SELECT json_agg(hash) FROM jobs),
       count(*) FILTER (WHERE alive AND NOT named), count(*) FILTER (WHERE NOT alive AND NOT named),
       @next@,
       (SELECT json_object_agg(worker_hash, count) FROM (
          SELECT worker_hash, count(*) FROM listed WHERE alive AND NOT named GROUP BY 1) AS counts),
       (SELECT json_agg(job) FROM (
          SELECT id::text, lost_at, (SELECT worker FROM workers WHERE hash = worker_hash LIMIT 1),
                 (TABLE oldest_details) -> id::text AS details
            FROM oldest) AS job)
  FROM listed
