-- A row if ql3's functions have only the privileges of new ones, as after pg_dump --no-acl. It names a login
-- that may be a worker, by the rule of queues/common/close.sql, and whose wrapper cannot register.
SET LOCAL search_path = pg_catalog, pg_temp;
SELECT (SELECT min(rolname::text) FROM pg_roles AS r
         WHERE rolcanlogin AND has_any_column_privilege(r.oid, jobs.oid, 'UPDATE')
           AND NOT (has_schema_privilege(r.oid, home.oid, 'USAGE') AND has_function_privilege(r.oid, entry.oid, 'EXECUTE'))
           AND (NOT jobs.relrowsecurity OR rolbypassrls OR EXISTS (
                  SELECT FROM pg_policy, unnest(polroles) AS admitted
                   WHERE polrelid = jobs.oid AND polpermissive AND polcmd <> 'r'
                     AND pg_has_role(r.oid, nullif(admitted, 0), 'USAGE') IS NOT FALSE)))
  FROM pg_class AS jobs, pg_namespace AS home, pg_proc AS entry, pg_proc AS requeue
 WHERE jobs.relname = '@table_name@' AND jobs.relnamespace = (SELECT oid FROM pg_namespace WHERE nspname = @schema_name@)
   AND home.nspname = @home_name@
   AND (entry.proname, entry.pronamespace, entry.proowner) = ('@prefix@_incarnation_register', home.oid, jobs.relowner)
   AND (requeue.proname, requeue.pronamespace, requeue.proowner) = ('@prefix@_requeue', home.oid, jobs.relowner)
   AND (requeue.proacl IS NULL
        -- The copy has default privileges. In the queue's schema, a GRANT ON ALL FUNCTIONS would look the same.
        OR home.oid <> jobs.relnamespace AND requeue.proacl = entry.proacl
           AND (NOT jobs.relrowsecurity OR has_function_privilege('public', requeue.oid, 'EXECUTE')))
