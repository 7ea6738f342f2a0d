-- The names that the manual documents, in the queue's schema. Recovery works without them.
--
-- A function in a view runs with the reader's privileges. So that SELECT on the alias is enough,
-- it calls a definer function, with a key that only the view can read. That function is exempt from the
-- job table's policies, so the view withholds the key from a reader whom they restrict.
CREATE TABLE IF NOT EXISTS ql3_home.alias_key (key uuid PRIMARY KEY);
INSERT INTO ql3_home.alias_key
SELECT gen_random_uuid() WHERE NOT EXISTS (SELECT FROM ql3_home.alias_key);

CREATE OR REPLACE FUNCTION ql3_home.alias_rows(given uuid) RETURNS SETOF ql3_home.source
LANGUAGE plpgsql STABLE SECURITY DEFINER
SET search_path = pg_catalog, pg_temp SET enable_material = off SET jit = off AS $$
BEGIN
  IF given IS NULL THEN
    RAISE insufficient_privilege USING
      MESSAGE = 'row-level security hides some jobs from this role, so it cannot read the view of all running jobs',
      HINT = 'Read the view as a role that may see every job.';
  END IF;
  IF NOT EXISTS (SELECT FROM ql3_home.alias_key WHERE key = given) THEN
    RAISE insufficient_privilege USING MESSAGE = 'only the view of the running jobs may call this function';
  END IF;
  RETURN QUERY SELECT * FROM ql3_home.source;
END $$;

DO $$
DECLARE
  -- The extension looks behind the view only if that has no outer WHERE. The table is found by its name, because a
  -- dependency would keep a migration from dropping it. Row security without any policy, as graphile-worker's, has no tenants.
  -- If it is forced on the owner, it applies within the function too.
  definition constant text := $view$
    CREATE OR REPLACE VIEW %s AS SELECT %s
      FROM %s((SELECT key FROM %s WHERE NOT EXISTS (
                 SELECT FROM pg_class AS jobs
                   JOIN pg_namespace AS n ON n.oid = relnamespace
                   JOIN pg_policy ON polrelid = jobs.oid
                  CROSS JOIN LATERAL (
                          SELECT polcmd IN ('r', '*') AND EXISTS (
                                   SELECT FROM unnest(polroles) AS named
                                    WHERE pg_has_role(nullif(named, 0), 'USAGE') IS NOT FALSE)) AS policy (applies)
                  WHERE nspname = %L AND relname = %L AND row_security_active(jobs.oid)
                    AND NOT pg_has_role(relowner, 'USAGE')
                  GROUP BY jobs.oid
                 HAVING (bool_or(polpermissive AND pg_get_expr(polqual, polrelid) = 'true') FILTER (WHERE applies)
                         AND bool_and(polpermissive OR coalesce(pg_get_expr(polqual, polrelid), 'true') = 'true')
                             FILTER (WHERE applies)) IS NOT TRUE)
                LIMIT 1))$view$;
  columns text := '*';
BEGIN
  -- Revisions 1 and 2 exposed the queue's own types, which blocks a migration of those types. They
  -- stay only if the application has built on the view.
  BEGIN
    DROP VIEW IF EXISTS ql3_queue.source;
  EXCEPTION WHEN dependent_objects_still_exist THEN
    SELECT string_agg(
             CASE WHEN old.attname IS NULL THEN quote_ident(new.attname)
                  ELSE format('%I::%s %s AS %1$I', new.attname,
                              format_type(old.atttypid, old.atttypmod),
                              'COLLATE ' || nullif(old.attcollation, 0)::regcollation)
             END, ', ' ORDER BY new.attnum)
      INTO columns
      FROM pg_attribute AS new
      LEFT JOIN pg_attribute AS old
             ON old.attrelid = 'ql3_queue.source'::regclass AND old.attname = new.attname
     WHERE new.attrelid = 'ql3_home.source'::regclass;
  END;
  EXECUTE format(definition, 'ql3_queue.source', columns, 'ql3_home.alias_rows',
                 'ql3_home.alias_key', ql3_given.schema(), ql3_given.table_name());
END $$;

CREATE OR REPLACE FUNCTION ql3_queue.requeue(
  judged_id text, judged_run text, judged_lost_at timestamptz, verdict text, evidence jsonb)
RETURNS boolean LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  RETURN ql3_home.requeue(judged_id, judged_run, judged_lost_at, verdict, evidence);
END $$;

-- A repair reads the revision and the settings from the alias, if ql3's own schema has been dropped.
DO $$
BEGIN
  EXECUTE format('COMMENT ON FUNCTION %s(text, text, timestamptz, text, jsonb) IS %L', 'ql3_queue.requeue',
                 ql3_home.settings() || jsonb_build_object('schema', ql3_given.schema()));
END $$;
