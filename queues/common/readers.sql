-- pg_dump fails at the first table or sequence that it cannot read. So a role that may read every
-- row of the job tables may read ql3's tables too. "ql3 watch" runs this for its own tables.
--
-- The caller has revoked default privileges, and has put these arrays of OIDs into settings:
-- job_tables (or views on them), own_tables, and old_tables, which existed before this transaction.
DO $$
DECLARE
  own_tables constant regclass[] := current_setting('ql3_preset.own_tables')::oid[];
  old_tables constant regclass[] := ARRAY(
    SELECT oid FROM pg_class
     WHERE oid = ANY (own_tables) AND oid = ANY (current_setting('ql3_preset.old_tables')::oid[]));
  job_tables constant oid[] := ARRAY(
    WITH RECURSIVE used (oid) AS (
      SELECT unnest(current_setting('ql3_preset.job_tables')::oid[])
       UNION
      SELECT d.refobjid FROM used
        JOIN pg_rewrite AS r ON r.ev_class = used.oid AND r.ev_type = '1'
        JOIN pg_depend AS d ON (d.classid, d.objid) = (r.tableoid, r.oid)
       WHERE d.refclassid = 'pg_class'::regclass)
    SELECT oid FROM used JOIN pg_class USING (oid)
     WHERE relkind IN ('r', 'p') AND NOT starts_with(relname, 'ql3_'));
  -- Its comment lists the roles of this rule, whose grants would otherwise pass for explicit ones.
  keeper constant regprocedure := format('%I.ql3_home_replicated()', ql3_given.home());
  former constant name[] := substring(obj_description(keeper, 'pg_proc') FROM '^ql3 readers (.*)');
  readers name[];
  qualified_names name[];
  reader record;
  sequence record;
BEGIN
  WITH qualified AS MATERIALIZED (
    SELECT r.oid, r.name
      FROM (SELECT oid, rolname, rolbypassrls FROM pg_roles WHERE NOT rolsuper
            UNION ALL SELECT 0, 'public', false) AS r (oid, name, bypasses)
     WHERE job_tables <> '{}' AND NOT EXISTS (
             SELECT FROM pg_class AS jobs
              CROSS JOIN LATERAL (
                      -- The API roles of Supabase have table privileges, but see only some rows.
                      SELECT bool_or(polpermissive AND pg_get_expr(polqual, polrelid) = 'true'
                                     AND EXISTS (SELECT FROM unnest(polroles) AS named
                                                  WHERE named = 0 OR pg_has_role(nullif(r.oid, 0), named, 'USAGE')))
                             AND bool_and(polpermissive)
                        FROM pg_policy WHERE polrelid = jobs.oid AND polcmd IN ('r', '*')
                    ) AS policies (show_all)
              WHERE jobs.oid = ANY (job_tables)
                AND (has_table_privilege(r.name, jobs.oid, 'SELECT')
                     AND has_schema_privilege(r.name, relnamespace, 'USAGE')
                     AND (NOT relrowsecurity OR r.bypasses OR policies.show_all)) IS NOT TRUE))
  -- A grant keeps its role from being dropped, so none goes to a role that inherits the access.
  SELECT coalesce(array_agg(q.name ORDER BY q.name), '{}'), ARRAY(SELECT name FROM qualified)
    INTO readers, qualified_names
    FROM qualified AS q
   WHERE q.name NOT IN ('pg_read_all_data', current_user)
     AND (q.oid = 0 OR NOT EXISTS (SELECT FROM qualified WHERE oid = 0)
                       AND NOT pg_has_role(nullif(q.oid, 0), current_user, 'USAGE')
                       AND NOT EXISTS (
                             SELECT FROM pg_auth_members AS m JOIN qualified AS parent ON parent.oid = m.roleid
                              WHERE m.member = q.oid AND pg_has_role(m.member, m.roleid, 'USAGE')));
  PERFORM set_config('ql3_preset.qualified', qualified_names::text, true);  -- for reopen.sql

  FOR reader IN
    SELECT name FROM unnest(former) AS name
     WHERE name <> ALL (readers) AND (name = 'public' OR name IN (SELECT rolname FROM pg_roles))
  LOOP
    EXECUTE format('REVOKE SELECT ON %s FROM %I CASCADE', array_to_string(own_tables, ', '), reader.name);
    IF ql3_given.home() <> ql3_given.schema() THEN
      EXECUTE format('REVOKE USAGE ON SCHEMA %I FROM %I', ql3_given.home(), reader.name);
    END IF;
    PERFORM set_config('ql3_preset.lost_a_reader', 'on', true);
  END LOOP;

  -- A role with explicit grants on all the earlier tables keeps its dump through an upgrade.
  FOR reader IN
    SELECT unnest(readers) AS name
     UNION
    SELECT CASE a.grantee WHEN 0 THEN 'public' ELSE pg_get_userbyid(a.grantee) END
      FROM pg_class AS c, aclexplode(c.relacl) AS a
     WHERE c.oid = ANY (old_tables) AND a.privilege_type = 'SELECT' AND a.grantee <> c.relowner
     GROUP BY a.grantee HAVING count(DISTINCT c.oid) = greatest(cardinality(old_tables), 2)
  LOOP
    EXECUTE format('GRANT SELECT ON %s TO %I', array_to_string(own_tables, ', '), reader.name);
    IF ql3_given.home() <> ql3_given.schema() THEN
      EXECUTE format('GRANT USAGE ON SCHEMA %I TO %I', ql3_given.home(), reader.name);
    END IF;
  END LOOP;

  -- A sequence has the readers of its table, and no writer but the owner. Before Vault drops a
  -- temporary login, it revokes only the sequences of "public". So elsewhere the grant goes to
  -- PUBLIC, which learns no more than a counter or a time.
  FOR sequence IN
    SELECT s.oid::regclass AS name, s.relowner AS owner, s.relacl AS acl, t.relacl AS table_acl
      FROM pg_depend AS d
      JOIN pg_class AS s ON (s.tableoid, s.oid, s.relkind) = (d.classid, d.objid, 'S')
      JOIN pg_class AS t ON (t.tableoid, t.oid) = (d.refclassid, d.refobjid)
     WHERE t.oid = ANY (own_tables)
  LOOP
    FOR reader IN
      SELECT 'REVOKE ALL ON SEQUENCE %s FROM %s CASCADE' AS command, grantee FROM aclexplode(sequence.acl)
       UNION
      SELECT 'GRANT SELECT ON SEQUENCE %s TO %s', CASE WHEN ql3_given.home() = 'public' THEN grantee ELSE 0 END
        FROM aclexplode(sequence.table_acl) WHERE privilege_type = 'SELECT' AND grantee <> sequence.owner
       ORDER BY command DESC
    LOOP
      CONTINUE WHEN reader.grantee = sequence.owner;
      EXECUTE format(reader.command, sequence.name,
                     coalesce(nullif(reader.grantee, 0)::regrole::text, 'PUBLIC'));
    END LOOP;
  END LOOP;
  EXECUTE format('COMMENT ON FUNCTION %s IS %L', keeper, 'ql3 readers ' || readers::text);
END $$;
