-- The tables of incarnations, and what they belong to. The presets of 1.13.0 were the first with incarnation_holds.
-- Every earlier one has intact or taken, and the tables of a custom source have neither.
--
-- Any role could create objects with these names, and the wrapper would run its code. Without
-- --schema, a table is therefore trusted only if the worker's role already depends on its owner.
-- A preset's table in ql3's own schema names the queue's schema in its comment. It counts as being
-- there only if its owner has a relation in that schema.
SELECT pg_catalog.quote_ident(n.nspname::text) || '.' || c.relname::text AS name,
       $1::text[] IS NOT NULL
       OR pg_catalog.pg_has_role(session_user, c.relowner, 'MEMBER')
          AND NOT (SELECT rolsuper FROM pg_catalog.pg_roles WHERE rolname = session_user)
       OR pg_catalog.pg_has_role(c.relowner, (SELECT datdba FROM pg_catalog.pg_database
                                               WHERE datname = current_catalog), 'MEMBER')
       OR home.nspname = ANY (pg_catalog.current_schemas(false))
          AND NOT pg_catalog.has_schema_privilege('public', home.oid, 'CREATE') AS is_trusted,
       c.oid,
       '_incarnation_holds' = ANY (suffixes) AS is_preset,
       '_incarnation_holds' <> ALL (suffixes) AND suffixes && ARRAY['_intact', '_taken'] AS is_outdated,
       c.reltuples > 10000 AS is_crowded,
       {} AS catalog_mark,
       '_tag_in' = ANY (suffixes) AS reads_names,
       '_incarnation_spare' = ANY (suffixes) AS spares_sessions,
       home.nspname AS queue_schema
  FROM pg_catalog.pg_class AS c
  JOIN pg_catalog.pg_namespace AS n ON n.oid = c.relnamespace
 CROSS JOIN LATERAL (
       SELECT coalesce(pg_catalog.array_agg(suffix), ARRAY[''])
         FROM (VALUES ('_incarnation_holds'), ('_intact'), ('_taken'), ('_tag_in'), ('_incarnation_spare')) AS wanted (suffix)
        WHERE (SELECT true FROM pg_catalog.pg_proc
                WHERE proname = (pg_catalog.left(c.relname::text, -13) || suffix)::name
                  AND pronamespace = c.relnamespace AND proowner = c.relowner LIMIT 1)
       ) AS functions (suffixes)
 CROSS JOIN LATERAL (
       SELECT * FROM (
         SELECT n.oid, n.nspname
          UNION ALL
         SELECT s.oid, s.nspname FROM pg_catalog.pg_namespace AS s
          WHERE s.nspname = (SELECT pg_catalog.substr(description, 22)::name FROM pg_catalog.pg_description
                              WHERE objoid = c.oid AND classoid = c.tableoid AND objsubid = 0
                                AND pg_catalog.starts_with(description, 'ql3 leases of schema '))
            AND EXISTS (SELECT FROM pg_catalog.pg_class AS r
                         WHERE r.relnamespace = s.oid AND r.relowner = c.relowner)) AS s
        ORDER BY s.oid = n.oid LIMIT 1) AS home
 WHERE c.relname ~ '^ql3[a-z0-9_]*_incarnations$' AND c.relkind = 'r' AND c.relpersistence <> 't'
   AND ($1::text[] IS NULL OR n.nspname::text = ANY ($1::text[])
        OR home.nspname::text = ANY ($1::text[]) OR c.oid = ANY ($2::oid[]))
