-- An application's trigger may name its tables without their schema, and a requeue fires it too.

-- The schemas that the table's owner searches after a login. In one that is shared, another role could
-- create a function that ql3 would run as the owner. A superuser, the database's owner and the owner's
-- members are not other roles. Without `trusts_session`, the caller's own path does not count.
CREATE OR REPLACE FUNCTION ql3_home.owner_schemas(trusts_session boolean) RETURNS TABLE (schema name, is_shared boolean)
LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp SET jit = off AS $$
DECLARE
  owner constant oid := (SELECT relowner FROM pg_class WHERE oid = 'ql3_queue.jobs'::regclass);
  here record;
  path text;
BEGIN
  SELECT oid, datdba INTO here FROM pg_database WHERE datname = current_catalog;
  SELECT substr(setting, length('search_path=') + 1) INTO path FROM pg_db_role_setting, unnest(setconfig) AS setting
   WHERE setrole IN (0, owner) AND setdatabase IN (0, here.oid) AND starts_with(setting, 'search_path=')
   ORDER BY setrole DESC, setdatabase DESC LIMIT 1;
  IF NOT FOUND THEN
    -- Another login must not choose the owner's path with the options of its connection.
    SELECT CASE WHEN trusts_session AND pg_has_role(session_user, owner, 'MEMBER') THEN reset_val ELSE boot_val END INTO path
      FROM pg_settings WHERE name = 'search_path';
  END IF;
  RETURN QUERY
  SELECT n.nspname, EXISTS (
           SELECT FROM pg_roles AS other
            WHERE (has_schema_privilege(other.oid, n.oid, 'CREATE') OR other.oid = n.nspowner)
              AND NOT pg_has_role(other.oid, owner, 'MEMBER') AND NOT pg_has_role(other.oid, here.datdba, 'MEMBER')
              AND NOT starts_with(other.rolname, 'pg_'))
    FROM regexp_matches(path, '"((?:[^"]|"")*)"|([^,[:space:]]+)', 'g') WITH ORDINALITY AS parts (part, nth)
   CROSS JOIN coalesce(replace(part[1], '""', '"'), lower(part[2] COLLATE "C")) AS spelled
    JOIN pg_namespace AS n ON n.nspname = CASE spelled WHEN '$user' THEN pg_get_userbyid(owner) ELSE spelled::name END
   WHERE NOT starts_with(n.nspname, 'pg_')
   ORDER BY nth;
END $$;

-- The end of the search path for a write.
CREATE OR REPLACE FUNCTION ql3_home.private_path(trusts_session boolean) RETURNS text
LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  RETURN (SELECT concat(string_agg(quote_ident(schema) || ', ', ''), 'pg_temp')
            FROM ql3_home.owner_schemas(trusts_session) WHERE NOT is_shared);
END $$;

-- IMMUTABLE makes the planner call this once for a batch of jobs. A change to any schema's privileges
-- discards that plan.
CREATE OR REPLACE FUNCTION ql3_home.owner_path() RETURNS text
LANGUAGE plpgsql IMMUTABLE SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  RETURN ql3_home.private_path(true);
END $$;

-- The caller must have set a search path that ends with pg_temp, and that clause also undoes this.
CREATE OR REPLACE FUNCTION ql3_home.enter_path(ending text) RETURNS text LANGUAGE sql AS $$
SELECT pg_catalog.set_config('search_path', pg_catalog.left(pg_catalog.current_setting('search_path'), -7)
                                            OPERATOR(pg_catalog.||) ending, true)
$$;

-- Each function that writes the queue's tables calls this first.
CREATE OR REPLACE FUNCTION ql3_home.enter_owner_path() RETURNS text LANGUAGE sql AS $$
SELECT ql3_home.enter_path(ql3_home.owner_path())
$$;
