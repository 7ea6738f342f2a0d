-- Adopt nothing of another role, and undo default privileges. Only an explicit grant of SELECT stays.
DO $$
DECLARE
  schemas constant oid[] := ARRAY(SELECT oid FROM pg_namespace WHERE nspname IN (@home_name@, @schema_name@));
  -- An earlier run has removed default privileges from these, unless a dump without privileges has been restored since.
  settled constant oid[] := ARRAY(
    SELECT unnest(ARRAY[oid, relnamespace]) FROM pg_class
     WHERE oid = ANY (current_setting('ql3_preset.old_tables')::oid[]) AND @installed_revision@ >= 2
       AND NOT EXISTS (SELECT FROM pg_proc AS f
                        WHERE (proname, pronamespace, proowner) = ('ql3_watch_guard', relnamespace, relowner)
                          AND has_function_privilege('public', f.oid, 'EXECUTE')));
  by_default constant oid[] := ARRAY(
    SELECT (aclexplode(defaclacl)).grantee FROM pg_default_acl WHERE pg_get_userbyid(defaclrole) = current_user);
  object record;
  change text;
BEGIN
  FOR object IN
    SELECT oid, 'TABLE ' || oid::regclass AS name, relowner AS owner, relacl AS acl FROM pg_class
     WHERE relnamespace = ANY (schemas)
       AND relname ~ '^ql3_watch_(sources|holds|sightings|presence|reports|history|events|audit)$'
    UNION ALL
    SELECT oid, 'FUNCTION ' || oid::regprocedure, proowner, coalesce(proacl, acldefault('f', proowner))
      FROM pg_proc WHERE pronamespace = ANY (schemas) AND proname ~ '^ql3_watch_(apply|digest|guard|log|replicated)$'
       -- Another role's overload must not keep the objects from leaving the queue's schema.
       AND (pg_get_userbyid(proowner) = current_user
            OR pronamespace = (SELECT oid FROM pg_namespace WHERE nspname = @home_name@))
    UNION ALL
    SELECT oid, 'SCHEMA ' || oid::regnamespace, nspowner, nspacl FROM pg_namespace
     WHERE nspname = @home_name@ AND nspname <> @schema_name@
  LOOP
    IF pg_get_userbyid(object.owner) <> current_user THEN
      RAISE '% belongs to another role', object.name;
    END IF;
    FOR change IN
      SELECT format('REVOKE %s ON %s FROM %s CASCADE', a.privilege_type, object.name,
                    CASE a.grantee WHEN 0 THEN 'PUBLIC' ELSE a.grantee::regrole::text END)
        FROM aclexplode(object.acl) AS a
       WHERE a.grantee <> object.owner
         AND (a.privilege_type NOT IN ('SELECT', 'USAGE')
              OR a.grantee = ANY (by_default) AND object.oid <> ALL (settled))
    LOOP
      EXECUTE change;
    END LOOP;
  END LOOP;

  -- A role that could read a table before it moved can read its alias.
  FOR change IN
    SELECT format('GRANT SELECT ON %s TO %s', alias.oid::regclass,
                  CASE a.grantee WHEN 0 THEN 'PUBLIC' ELSE a.grantee::regrole::text END)
      FROM pg_class AS moved JOIN pg_class AS alias USING (relname), aclexplode(moved.relacl) AS a
     WHERE relname ~ '^ql3_watch_(sources|holds|sightings|presence)$' AND alias.relkind = 'v'
       AND moved.relkind = 'r' AND ARRAY[moved.relnamespace, alias.relnamespace] <@ schemas
       AND a.grantee <> moved.relowner AND @installed_revision@ = 1
  LOOP
    EXECUTE change;
  END LOOP;
END $$;
