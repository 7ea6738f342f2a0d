-- The application's triggers that name an object without its schema, which a requeue does not search; see
-- queues/common/owner-path.sql. This follows the words in their functions, and in those that they name.
WITH RECURSIVE hidden AS MATERIALIZED (
  SELECT n.oid, nspname FROM @home@.@prefix@_owner_schemas() JOIN pg_namespace AS n ON nspname = schema
   WHERE is_shared AND schema <> ALL (@searched@::name[])
), written AS (
  SELECT oid FROM pg_class
   WHERE relnamespace = (SELECT oid FROM pg_namespace WHERE nspname = @schema_name@)
     AND relname = ANY ('@table_name@'::name || ARRAY(SELECT split_part(unnest('{@columns@}'::text[]), '.', 1)::name))
   UNION SELECT relid FROM pg_partition_tree('@table@')
), words (trigger, word, is_qualified) AS (
  SELECT tgname, (SELECT proname FROM pg_proc WHERE oid = tgfoid), true FROM pg_trigger
   WHERE tgrelid IN (TABLE written) AND NOT tgisinternal AND tgenabled IN ('O', 'A')
     AND NOT starts_with(tgname, 'ql3_') AND EXISTS (TABLE hidden)
   UNION
  SELECT trigger, coalesce(part[2], lower(part[3]))::name, part[1] = '.'
    FROM words JOIN pg_proc AS f ON proname = word AND pronamespace <> 'pg_catalog'::regnamespace,
         regexp_matches(prosrc, '([.]?)(?:"([^"]+)"|([^][[:space:]"''.,;:()=<>|+*/%-]+))', 'g') AS part
   WHERE NOT EXISTS (SELECT FROM unnest(proconfig) AS setting WHERE starts_with(setting, 'search_path=')))
SELECT DISTINCT ON (trigger) trigger, word AS object, nspname AS schema
  FROM words, hidden
 WHERE NOT is_qualified
   AND (SELECT bool_or(place = hidden.oid) AND bool_and(place <> 'pg_catalog'::regnamespace)
          FROM (SELECT relnamespace FROM pg_class WHERE relname = word
                UNION ALL SELECT pronamespace FROM pg_proc WHERE proname = word
                UNION ALL SELECT typnamespace FROM pg_type WHERE typname = word) AS found (place))
 ORDER BY trigger, word
