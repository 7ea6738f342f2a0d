-- The former and the present owner of a job table, if they differ, and whether only the extension can
-- be recovering the queue.
WITH registries AS (
  SELECT nspname, pg_get_userbyid(relowner) AS owner
    FROM pg_class JOIN pg_namespace AS n ON n.oid = relnamespace
   WHERE relname = 'ql3_watch_sources' AND relkind = 'r' AND relpersistence = 'p')
SELECT former, heir,
       EXISTS (SELECT FROM pg_extension WHERE extname = 'ql3') AND former NOT IN (SELECT owner FROM registries)
  FROM pg_class AS t JOIN pg_namespace AS n ON n.oid = t.relnamespace,
       pg_get_userbyid(t.relowner) AS heir,
       -- A member of both roles can move a preset without the tables ql3_watch_*, which the wrappers need.
       LATERAL (SELECT coalesce(nullif(@installer@::name, heir), (
         SELECT owner FROM registries
          WHERE nspname IN (n.nspname, ('ql3_watch_' || n.nspname)::name)
            AND heir NOT IN (SELECT owner FROM registries)
            AND (SELECT pg_relation_size(c.oid) > 0
                   FROM pg_class AS c JOIN pg_namespace AS home ON home.oid = c.relnamespace
                  WHERE c.relname = @recovery@::name AND home.nspname = @home@::name)
          ORDER BY nspname = n.nspname LIMIT 1))) AS found (former)
 WHERE n.nspname = @schema@::name AND t.relname = @table@::name AND t.relkind IN ('r', 'p')
   AND former IS NOT NULL
