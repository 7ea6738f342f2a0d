-- The grants with which a role reads, in ql3's tables and views, jobs that row security hides from it. Returns one
-- such role and relation, and the statements that revoke them all. Each given row names a job table or a view of
-- one, and the relations that describe its jobs.
WITH RECURSIVE given (source, schemas, prefix, names) AS (VALUES @given@
), used (oid, schemas, prefix, names) AS (
  SELECT c.oid, schemas, prefix, names
    FROM given JOIN pg_namespace AS n ON nspname = source[1]::name
    JOIN pg_class AS c ON (relname, relnamespace) = (source[2]::name, n.oid)
   UNION
  SELECT d.refobjid, schemas, prefix, names FROM used
    JOIN pg_rewrite AS r ON r.ev_class = used.oid AND r.ev_type = '1'
    JOIN pg_depend AS d ON (d.classid, d.objid, d.refclassid) = (r.tableoid, r.oid, 'pg_class'::regclass)
), grants AS MATERIALIZED (
  SELECT jobs.oid AS jobs, jobs.relowner AS jobs_owner, ours.oid, ours.relname, ours.relnamespace, ours.relowner, grantee
    FROM used JOIN pg_class AS jobs USING (oid)
    JOIN pg_namespace AS n ON nspname = ANY (schemas::name[])
    JOIN pg_class AS ours ON ours.relnamespace = n.oid AND ours.relkind IN ('r', 'v')
                         AND (starts_with(ours.relname, prefix) OR ours.relname = ANY (names::name[])),
         LATERAL (SELECT ours.relacl UNION ALL SELECT attacl FROM pg_attribute WHERE attrelid = ours.oid) AS lists (acl),
         aclexplode(acl)
   WHERE jobs.relrowsecurity AND privilege_type = 'SELECT' AND grantee <> ours.relowner
     -- From revision 14, the alias view itself refuses a reader whom a policy restricts.
     AND NOT (ours.relkind = 'v' AND EXISTS (SELECT FROM pg_policy WHERE polrelid = jobs.oid)
              AND strpos(pg_get_viewdef(ours.oid), 'row_security_active(') > 0)
), restricted AS MATERIALIZED (
  -- A role without a privilege on the job table is no tenant. It has got its grant on purpose, as for monitoring.
  SELECT g.*, r.rolname
    FROM (SELECT DISTINCT jobs, jobs_owner, relnamespace, relowner, grantee FROM grants) AS g, pg_roles AS r
   WHERE pg_has_role(r.oid, nullif(grantee, 0), 'USAGE') IS NOT FALSE AND NOT starts_with(r.rolname, 'pg_')
     AND has_any_column_privilege(r.oid, jobs, 'SELECT, INSERT, UPDATE')
     AND has_schema_privilege(r.oid, relnamespace, 'USAGE')
     AND NOT pg_has_role(r.oid, jobs_owner, 'MEMBER') AND NOT pg_has_role(r.oid, relowner, 'MEMBER')
     AND NOT EXISTS (SELECT FROM pg_roles WHERE oid IN (r.oid, grantee) AND (rolsuper OR rolbypassrls))
     AND (SELECT bool_or(polpermissive AND pg_get_expr(polqual, polrelid) = 'true') AND bool_and(polpermissive)
            FROM pg_policy
           WHERE polrelid = jobs AND polcmd IN ('r', '*')
             AND EXISTS (SELECT FROM unnest(polroles) AS named
                          WHERE pg_has_role(r.oid, nullif(named, 0), 'USAGE') IS NOT FALSE)) IS NOT TRUE
), exposed AS (
  SELECT oid::regclass::text AS relation, relname, coalesce(nullif(grantee, 0)::regrole::text, 'PUBLIC') AS grantee,
         min(rolname::text) AS role
    FROM grants JOIN restricted USING (jobs, relnamespace, relowner, grantee) GROUP BY 1, 2, 3
), statements (step, statement) AS (
  SELECT 1, format('REVOKE SELECT ON %s FROM %s CASCADE;', relations, string_agg(grantee, ', ' ORDER BY grantee))
    FROM (SELECT grantee, string_agg(relation, ', ' ORDER BY relation) AS relations FROM exposed GROUP BY grantee) AS lists
   GROUP BY relations
   UNION
  -- A former reader may have noted the key with which the alias view reads the running jobs.
  SELECT 2, format('UPDATE %s SET key = gen_random_uuid();', relation) FROM exposed WHERE relname ~ '_alias_key$')
SELECT role, relation, (SELECT string_agg(statement, ' ' ORDER BY step, statement) FROM statements)
  FROM exposed ORDER BY relname <> 'ql3_watch_history', relation, role LIMIT 1
