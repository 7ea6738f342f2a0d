
-- Tools shared by the update scripts of ql3 and ql3_ledger. The script drops this schema before it ends.
-- Its tables are unlogged, so that a publication FOR ALL TABLES does not send their rows.
CREATE SCHEMA ql3_update;

-- Runs a statement as if it were not part of the script. PostgreSQL records a GRANT in an extension script as an
-- initial privilege, which pg_dump omits, and does not let a script replace a user's view.
CREATE FUNCTION ql3_update.run_outside_extension(statement text)
  RETURNS void LANGUAGE c AS '$libdir/ql3', 'ql3_run_outside_extension';

-- Each extension keeps its objects in the schema of its own name.
CREATE VIEW ql3_update.objects AS
  SELECT n.nspname AS extension, o.*
    FROM (SELECT c.relnamespace, c.oid, CASE c.relkind WHEN 'S' THEN 'SEQUENCE' ELSE 'TABLE' END, c.relname,
                 c.oid::regclass::text, c.relowner, c.relacl
            FROM pg_class AS c WHERE c.relkind IN ('r', 'v', 'S')
          UNION ALL
          SELECT p.pronamespace, p.oid, 'ROUTINE', p.proname, p.oid::regprocedure::text, p.proowner,
                 coalesce(p.proacl, acldefault('f', p.proowner))
            FROM pg_proc AS p
          UNION ALL
          SELECT t.typnamespace, t.oid, 'TYPE', t.typname, t.oid::regtype::text, t.typowner,
                 coalesce(t.typacl, acldefault('T', t.typowner))
            FROM pg_type AS t LEFT JOIN pg_class AS c ON c.oid = t.typrelid
           WHERE t.typelem = 0 AND coalesce(c.relkind, 'c') = 'c')
         AS o (namespace, id, class, name, identity, owner, acl)
    JOIN pg_namespace AS n ON n.oid = o.namespace
   WHERE o.namespace IN (to_regnamespace('ql3'), to_regnamespace('ql3_ledger'));

CREATE UNLOGGED TABLE ql3_update.old_objects AS SELECT class, id FROM ql3_update.objects;

CREATE VIEW ql3_update.new_objects AS
  SELECT * FROM ql3_update.objects WHERE (class, id) NOT IN (SELECT class, id FROM ql3_update.old_objects);

CREATE UNLOGGED TABLE ql3_update.old_grants AS
  SELECT o.extension, o.class, o.name, x.privilege_type AS privilege, x.grantee, x.is_grantable
    FROM ql3_update.objects AS o, aclexplode(o.acl) AS x
   WHERE x.grantee <> o.owner
  UNION
  SELECT o.extension, o.class, o.name, format('%s (%I)', x.privilege_type, a.attname), x.grantee, x.is_grantable
    FROM ql3_update.objects AS o
    JOIN pg_attribute AS a ON a.attrelid = o.id AND o.class = 'TABLE' AND NOT a.attisdropped
   CROSS JOIN aclexplode(a.attacl) AS x;

CREATE FUNCTION ql3_update.grantee_name(grantee oid) RETURNS text LANGUAGE sql AS $$
  SELECT CASE grantee WHEN 0 THEN 'PUBLIC' ELSE grantee::regrole::text END
$$;

-- Gives new objects to the extension's owner, whichever superuser runs the update, and revokes what PUBLIC and
-- ALTER DEFAULT PRIVILEGES received. An object that replaces or overloads an old one inherits its grants.
CREATE FUNCTION ql3_update.secure_new_objects() RETURNS void LANGUAGE plpgsql AS $$
DECLARE
  statement text;
BEGIN
  -- Tables come before sequences, because an identity sequence follows its table.
  FOR statement IN
    SELECT format('ALTER %s %s OWNER TO %s', o.class, o.identity, e.extowner::regrole)
      FROM ql3_update.new_objects AS o JOIN pg_extension AS e ON e.extname = o.extension
     WHERE o.owner <> e.extowner ORDER BY o.class DESC
  LOOP
    EXECUTE statement;
  END LOOP;

  FOR statement IN
    SELECT DISTINCT format('REVOKE ALL ON %s %s FROM %s', o.class, o.identity, ql3_update.grantee_name(x.grantee))
      FROM ql3_update.new_objects AS o, aclexplode(o.acl) AS x WHERE x.grantee <> o.owner
  LOOP
    EXECUTE statement;
  END LOOP;

  FOR statement IN
    SELECT format('GRANT %s ON %s %s TO %s %s', g.privilege, o.class, o.identity, ql3_update.grantee_name(g.grantee),
                  CASE WHEN g.is_grantable THEN 'WITH GRANT OPTION' END)
      FROM ql3_update.new_objects AS o JOIN ql3_update.old_grants AS g USING (extension, class, name)
  LOOP
    PERFORM ql3_update.run_outside_extension(statement);
  END LOOP;
END $$;

CREATE UNLOGGED TABLE ql3_update.user_views (name text, options text[], definition text);

-- Moves relations into this schema, so that the script can create their successors under the same names.
CREATE FUNCTION ql3_update.set_aside(VARIADIC relations regclass[]) RETURNS void LANGUAGE plpgsql AS $$
DECLARE
  relation regclass;
BEGIN
  INSERT INTO ql3_update.user_views
    SELECT v.oid::regclass::text, v.reloptions, pg_get_viewdef(v.oid)
      FROM pg_class AS v
     WHERE v.relkind = 'v' AND v.oid NOT IN (SELECT id FROM ql3_update.old_objects WHERE class = 'TABLE')
       AND v.oid IN (SELECT r.ev_class
                       FROM pg_rewrite AS r JOIN pg_depend AS d ON d.classid = r.tableoid AND d.objid = r.oid
                      WHERE d.refclassid = 'pg_class'::regclass AND d.refobjid = ANY (relations));
  FOREACH relation IN ARRAY relations LOOP
    EXECUTE format('ALTER TABLE %s SET SCHEMA ql3_update', relation);
  END LOOP;
END $$;

-- Points users' views at the successors of the relations that were set aside.
CREATE FUNCTION ql3_update.rebind_user_views() RETURNS void LANGUAGE plpgsql AS $$
DECLARE
  saved record;
BEGIN
  FOR saved IN SELECT * FROM ql3_update.user_views LOOP
    BEGIN
      PERFORM ql3_update.run_outside_extension(format('CREATE OR REPLACE VIEW %s %s AS %s', saved.name,
        'WITH (' || array_to_string(saved.options, ', ') || ')', saved.definition));
    EXCEPTION WHEN syntax_error_or_access_rule_violation OR data_exception THEN
      RAISE EXCEPTION 'view % uses a column whose type changes in this update', saved.name
        USING ERRCODE = '2BP01', DETAIL = SQLERRM,
              HINT = 'Drop the view, run the update again, and then recreate the view.';
    END;
  END LOOP;
END $$;

-- Dumps exist that say WITH SCHEMA public and others that say WITH SCHEMA pg_catalog, so the control file cannot name a
-- schema. No object is in that schema, but DROP SCHEMA public CASCADE would drop the extension and all dispatches with
-- it. ALTER EXTENSION SET SCHEMA rejects an extension that is not relocatable, so this makes its two catalog changes.
CREATE FUNCTION ql3_update.register_in_pg_catalog(extension name) RETURNS void LANGUAGE sql AS $$
  UPDATE pg_extension SET extnamespace = 'pg_catalog'::regnamespace
   WHERE extname = extension AND extnamespace <> 'pg_catalog'::regnamespace;
  DELETE FROM pg_depend
   WHERE classid = 'pg_extension'::regclass AND refclassid = 'pg_namespace'::regclass
     AND objid = (SELECT oid FROM pg_extension WHERE extname = extension);
$$;
