-- The logins that could run pg_dump but for ql3's tables, each with the statements that fix that.
WITH relations AS MATERIALIZED (
  SELECT c.oid, c.relnamespace, c.relowner, c.relrowsecurity, c.relforcerowsecurity, e.extname,
         e.extname IS NOT NULL OR starts_with(c.relname, 'ql3_') AND c.relnamespace = ANY (ARRAY(
           -- Just after the setup of many queues, the statistics could make a correlated search look cheap.
           SELECT DISTINCT pronamespace FROM pg_proc WHERE starts_with(proname, 'ql3_')
         )) AS is_ours
    FROM pg_class AS c
    JOIN pg_namespace AS n ON n.oid = c.relnamespace
    LEFT JOIN pg_depend AS d ON (d.classid, d.objid, d.deptype) = (c.tableoid, c.oid, 'e')
    LEFT JOIN pg_extension AS e ON e.oid = d.refobjid
   WHERE c.relkind IN ('r', 'p', 'S') AND n.nspname !~ '^(pg_|information_schema$)'
     AND (e.oid IS NULL OR e.extname IN ('ql3', 'ql3_ledger') AND c.oid = ANY (e.extconfig))
), logins AS MATERIALIZED (
  SELECT r.oid, r.rolname FROM pg_roles AS r
   WHERE r.rolcanlogin AND NOT r.rolsuper AND has_database_privilege(r.oid, current_database(), 'CONNECT')
     AND (EXISTS (SELECT FROM relations WHERE NOT is_ours)
          OR r.oid = (SELECT datdba FROM pg_database WHERE datname = current_database()))
     AND NOT EXISTS (SELECT FROM relations AS theirs
                      WHERE NOT is_ours AND NOT (has_table_privilege(r.oid, theirs.oid, 'SELECT')
                                                 AND has_schema_privilege(r.oid, relnamespace, 'USAGE')))
     -- ql3's tables have the keys and arguments of all tenants, so a login that sees only some rows gets no grant.
     AND (r.rolbypassrls OR NOT EXISTS (
           SELECT FROM relations AS theirs
            WHERE relrowsecurity AND (relforcerowsecurity OR NOT pg_has_role(r.oid, relowner, 'USAGE'))
              AND NOT is_ours
              AND (SELECT bool_or(polpermissive AND pg_get_expr(polqual, polrelid) = 'true') AND bool_and(polpermissive)
                     FROM pg_policy
                    WHERE polrelid = theirs.oid AND polcmd IN ('r', '*')
                      AND EXISTS (SELECT FROM unnest(polroles) AS named
                                   WHERE named = 0 OR pg_has_role(r.oid, nullif(named, 0), 'USAGE'))) IS NOT TRUE))
), remedies (role, is_of_extension, statement) AS (
  SELECT l.rolname, ours.extname IS NOT NULL,
         CASE WHEN ours.extname = 'ql3' THEN format('SELECT ql3.ql3_grant(%L, ''backup'');', l.oid::regrole)
              WHEN starts_with(n.nspname, 'ql3_') THEN format(
                'GRANT USAGE ON SCHEMA %1$I TO %2$I; GRANT SELECT ON ALL TABLES IN SCHEMA %1$I TO %2$I; '
                'GRANT SELECT ON ALL SEQUENCES IN SCHEMA %1$I TO %2$I;', n.nspname, l.rolname)
              ELSE format('GRANT SELECT ON %s TO %I;',
                          string_agg(ours.oid::regclass::text, ', ' ORDER BY ours.oid), l.rolname) END
    FROM logins AS l, relations AS ours JOIN pg_namespace AS n ON n.oid = ours.relnamespace
   WHERE is_ours AND NOT (has_table_privilege(l.oid, ours.oid, 'SELECT')
                          AND has_schema_privilege(l.oid, n.oid, 'USAGE'))
   GROUP BY l.oid, l.rolname, ours.extname, n.nspname)
SELECT role, string_agg(DISTINCT statement, ' ' ORDER BY statement), bool_or(is_of_extension)
  FROM remedies GROUP BY role ORDER BY role
