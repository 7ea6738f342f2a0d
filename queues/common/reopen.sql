-- Restores the workers' access to ql3's schema, which close.sql and readers.sql may have revoked.
DO $$
DECLARE
  alias_key constant regclass := to_regclass(format('%I.ql3_home_alias_key', ql3_given.home()));
BEGIN
  IF ql3_given.home() <> ql3_given.schema() THEN
    EXECUTE format('GRANT USAGE ON SCHEMA %I TO %s', ql3_given.home(), current_setting('ql3_preset.workers'));
  END IF;
  -- A former reader may have noted the key with which the alias view reads the running jobs.
  IF current_setting('ql3_preset.lost_a_reader') = 'on' AND alias_key IS NOT NULL THEN
    EXECUTE format('UPDATE %s SET key = gen_random_uuid()', alias_key);
  END IF;
END $$;

-- The shared tables describe this queue's jobs too. readers.sql has granted them when a queue was
-- registered, so a role that no longer qualifies loses that grant here. This locks no table.
DO $$
DECLARE
  place regnamespace;
  keeper regprocedure;
  former name[];
  reader name;
BEGIN
  BEGIN
    place := ql3_home.registry(ql3_home.settings() ->> 'kind');
  EXCEPTION WHEN object_not_in_prerequisite_state OR insufficient_privilege THEN
    RETURN;  -- The queue is new, or attached to the extension.
  END;
  keeper := to_regprocedure(format('%s.ql3_watch_replicated()', place));
  former := substring(obj_description(keeper, 'pg_proc') FROM '^ql3 readers (.*)');
  FOR reader IN
    SELECT name FROM unnest(former) AS name
     WHERE name <> ALL (current_setting('ql3_preset.qualified')::name[])
       AND (name = 'public' OR name IN (SELECT rolname FROM pg_roles))
  LOOP
    EXECUTE (SELECT format('REVOKE SELECT ON %s FROM %I CASCADE', string_agg(oid::regclass::text, ', '), reader)
               FROM pg_class
              WHERE relnamespace = place AND relkind = 'r' AND pg_get_userbyid(relowner) = current_user
                AND relname ~ '^ql3_watch_(holds|sources|sightings|presence|reports|history|events)$');
    IF (SELECT starts_with(nspname, 'ql3_watch_') FROM pg_namespace WHERE oid = place) THEN
      EXECUTE format('REVOKE USAGE ON SCHEMA %s FROM %I', place, reader);
    END IF;
    former := array_remove(former, reader);
    EXECUTE format('COMMENT ON FUNCTION %s IS %L', keeper, 'ql3 readers ' || former::text);
  END LOOP;
END $$;
