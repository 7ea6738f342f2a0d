-- The application's triggers that name an object without its schema, which a requeue does not search; see
-- queues/common/owner-path.sql. Also, with their `function`, those that use a table whose policies a requeue does not
-- apply. This follows the words in their functions, and in those that they name.
WITH RECURSIVE schemas AS MATERIALIZED (
  SELECT n.oid, nspname, is_shared IS TRUE AS is_shared,
         is_shared IS FALSE OR nspname = ANY ('pg_catalog'::name || @searched@::name[]) AS is_searched
    FROM pg_namespace AS n LEFT JOIN @home@.@prefix@_owner_schemas(@trusts_session@) ON schema = nspname
   WHERE nspname !~ '^(pg_temp_|pg_toast|information_schema$)'
), written AS (
  SELECT oid FROM pg_class
   WHERE relnamespace = (SELECT oid FROM pg_namespace WHERE nspname = @schema_name@)
     AND relname = ANY ('@table_name@'::name || ARRAY(SELECT split_part(unnest('{@columns@}'::text[]), '.', 1)::name))
   UNION SELECT relid FROM pg_partition_tree('@table@')
), words (trigger, function, word, before, is_call, is_table, has_path, has_policies, role) AS (
  SELECT tgname, tgfoid, (SELECT proname FROM pg_proc WHERE oid = tgfoid), '.' COLLATE "C", true, false, false,
         -- The extension applies policies. 24 stands for the events UPDATE and DELETE.
         tgtype & 24 = 0 OR EXISTS (SELECT FROM pg_extension WHERE extname = 'ql3')
                            AND NOT EXISTS (SELECT FROM @home@.@prefix@_recovery),
         (SELECT relowner FROM pg_class WHERE oid = '@table@'::regclass)
    FROM pg_trigger
   WHERE tgrelid IN (TABLE written) AND NOT tgisinternal AND tgenabled IN ('O', 'A') AND NOT starts_with(tgname, 'ql3_')
   UNION
  SELECT trigger, function, coalesce(substring(part[3] FROM '^"(.*)"$'), lower(part[3]))::name,
         CASE WHEN part[2] IS NULL THEN part[1] ELSE '.' END COLLATE "C", part[4] IS NOT NULL, length(part[1]) > 2,
         inside.has_path, inside.has_policies, CASE WHEN prosecdef THEN proowner ELSE role END
    FROM words JOIN pg_proc AS f ON proname = word AND pronamespace <> 'pg_catalog'::regnamespace,
         LATERAL (SELECT words.has_path OR bool_or(starts_with(setting, 'search_path=')) IS TRUE,
                         words.has_policies OR bool_or(starts_with(setting, 'row_security=')) IS TRUE
                    FROM unnest(proconfig) AS setting) AS inside (has_path, has_policies),
         LATERAL (SELECT coalesce(array_agg(lower(name[1])), '{}')
                    FROM regexp_matches(prosrc, '([[:alnum:]_]+)[[:space:]]*(?:[(][^()]*[)])?[[:space:]]+as[[:space:]]*'
                                                '(?:[(]|(?:not[[:space:]]+)?materialized)', 'gi') AS name) AS own (with_queries),
         regexp_matches(regexp_replace(prosrc, '(^|[[:space:]])(--.*|/[*][^*]*[*]/|raise +[a-z]+( +''[^'']*'')?)', '', 'gni'),
                        format('((?:from|join|into|update)[[:space:]]+|::|[.'']?)(%1$s[.])*(%1$s)([[:space:]]*[(])?',
                               '(?:"[^"]+"|[^][[:space:]"''.,;:()=<>|+*/%-]+)'), 'gi') AS part
   WHERE is_call AND NOT (inside.has_path AND inside.has_policies)
     -- A WITH query cannot be the target of a write.
     AND (lower(part[3]) <> ALL (with_queries) OR part[1] ~* '^(into|update)')
), objects AS (
  SELECT words.*, is_sequence, schemas.*
    FROM words,
         LATERAL (SELECT relnamespace, relkind = 'S' FROM pg_class WHERE relname = word
                  UNION ALL SELECT pronamespace, false FROM pg_proc WHERE proname = word AND is_call AND before !~* '^into'
                  UNION ALL SELECT typnamespace, false FROM pg_type WHERE typname = word) AS found (place, is_sequence)
    JOIN schemas ON schemas.oid = place
   WHERE before <> '.' AND NOT has_path)
(SELECT DISTINCT ON (function) trigger, word AS object, nspname AS schema, is_shared, function::regprocedure::text
   FROM words JOIN pg_roles AS r ON r.oid = role JOIN pg_class AS c ON relname = word JOIN schemas ON schemas.oid = relnamespace
  WHERE is_table AND NOT has_policies AND c.oid NOT IN (TABLE written) AND relrowsecurity AND NOT (rolsuper OR rolbypassrls)
    AND (relforcerowsecurity OR NOT pg_has_role(r.oid, relowner, 'USAGE'))
  ORDER BY function, trigger, word, nspname)
UNION ALL
(SELECT DISTINCT ON (trigger) trigger, word, nspname, is_shared, NULL
  FROM objects
 WHERE (word, before, is_call) NOT IN (SELECT word, before, is_call FROM objects WHERE is_searched)
   -- A column or a JSON key may have the name of a table in another schema, such as "job" and "queue" of pg-boss.
   AND (is_shared OR is_sequence OR is_call OR length(before) > 1
        OR before = '' AND NOT EXISTS (SELECT FROM pg_attribute WHERE attname = word))
 ORDER BY trigger, length(before) > 1 DESC, word, is_shared DESC, nspname)
