-- Gathers the objects of an earlier attach where this one expects them. It notes them and their
-- grants for close.sql, and the former trigger's state (tgenabled, or empty) for the preset.
DO $$
DECLARE
  object record;
  target name;
  grants jsonb := '[]';
  tables oid[] := '{}';
  trigger record;
  -- Revisions 1 and 2 left default privileges in place, and so does the restore of a dump without privileges.
  has_defaults constant boolean := ql3_given.installed_revision() < 3 OR EXISTS (
    SELECT FROM pg_proc AS f JOIN pg_namespace AS n ON n.oid = pronamespace
     WHERE (proname, nspname, pg_get_userbyid(proowner)) = ('ql3_home_requeue', ql3_given.home(), current_user)
       AND has_function_privilege('public', f.oid, 'EXECUTE'));
BEGIN
  PERFORM set_config('ql3_preset.trigger_state', '', true);
  FOR object IN SELECT * FROM ql3_inline.objects AS own LOOP
    -- Default privileges are not kept.
    grants := grants || to_jsonb(ARRAY(
      SELECT jsonb_build_object('name', object.name, 'privilege', a.privilege_type,
                                'grantee', a.grantee, 'grantable', a.is_grantable)
        FROM aclexplode(object.acl) AS a
       WHERE a.grantee <> object.owner AND (a.grantee <> 0 OR object.type <> 'FUNCTION')
         AND (NOT has_defaults OR NOT EXISTS (
                SELECT FROM pg_default_acl AS d, aclexplode(d.defaclacl) AS given
                 WHERE d.defaclrole = object.owner AND d.defaclnamespace IN (0, object.namespace)
                   AND given.grantee = a.grantee AND given.privilege_type = a.privilege_type))));

    IF object.type = 'TABLE' THEN
      tables := tables || object.oid;
    END IF;
    IF object.type <> 'INDEX' THEN
      EXECUTE format('GRANT ALL ON %s %s TO CURRENT_USER', replace(object.type, 'VIEW', 'TABLE'),
                     object.identity);
    END IF;

    -- A trigger may be on a table that has since been renamed or replaced.
    FOR trigger IN
      SELECT tgname, tgrelid::regclass, tgenabled FROM pg_trigger
       WHERE object.is_trigger AND tgfoid = object.oid AND tgparentid = 0
         AND tgname IN ('ql3_taken', 'ql3_truncated', 'ql3_inserted', 'ql3_written', 'ql3_deleting',
                        'ql3_deleted', 'ql3_fence', 'ql3_bypassed')
    LOOP
      IF trigger.tgrelid = 'ql3_queue.jobs'::regclass AND trigger.tgname = 'ql3_taken' THEN
        PERFORM set_config('ql3_preset.trigger_state', trigger.tgenabled::text, true);
      END IF;
      EXECUTE format('DROP TRIGGER %I ON %s', trigger.tgname, trigger.tgrelid);
    END LOOP;

    target := CASE WHEN object.name IN (ql3_given.view_name(), ql3_given.transition_name()) THEN ql3_given.schema()
                   ELSE ql3_given.home() END;
    IF object.type = 'INDEX' THEN
      CONTINUE WHEN EXISTS (SELECT FROM pg_index
                             WHERE indexrelid = object.oid AND indrelid = 'ql3_queue.jobs'::regclass);
      EXECUTE format('DROP INDEX %s', object.oid::regclass);
    ELSIF object.type = 'VIEW' AND object.name = ANY (ql3_given.home_names())
          AND NOT starts_with(object.name, 'ql3_home_') THEN
      EXECUTE format('DROP VIEW %s', object.identity);  -- the alias of a table
    ELSIF object.place <> target AND object.name <> ALL (ql3_given.retired_names()) THEN
      BEGIN
        EXECUTE format('ALTER %s %s SET SCHEMA %I', object.type, object.identity, target);
      EXCEPTION WHEN duplicate_table OR duplicate_function OR duplicate_object THEN
        NULL;  -- close.sql drops this copy, once nothing depends on it
      END;
    END IF;
  END LOOP;
  FOR object IN
    SELECT s.oid::regclass AS identity
      FROM pg_depend AS d JOIN pg_class AS s ON (s.tableoid, s.oid, s.relkind) = (d.classid, d.objid, 'S')
     WHERE d.refclassid = 'pg_class'::regclass AND d.refobjid = ANY (tables)
  LOOP
    EXECUTE format('GRANT ALL ON SEQUENCE %s TO CURRENT_USER', object.identity);
  END LOOP;
  PERFORM set_config('ql3_preset.grants', grants::text, true),
          set_config('ql3_preset.old_tables', tables::text, true);

  -- CREATE TABLE IF NOT EXISTS must not adopt a table of another role: its triggers would run as us.
  SELECT c.oid::regclass AS identity INTO object
    FROM pg_class AS c JOIN pg_namespace AS n ON n.oid = c.relnamespace
   WHERE pg_get_userbyid(c.relowner) <> current_user
     AND (n.nspname = ql3_given.home() AND c.relname = ANY (ql3_given.home_names())
          OR n.nspname = ql3_given.schema() AND c.relname = ql3_given.view_name());
  IF FOUND THEN
    RAISE 'table % belongs to another role', object.identity
      USING HINT = format('Drop it, or change its owner to %I.', current_user);
  END IF;
END $$;
