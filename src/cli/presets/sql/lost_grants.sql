-- A row if ql3's functions have only the privileges of new ones, as after pg_dump --no-acl, or are closed to all the
-- roles that the setup admits. It names a login that may be a worker, by the rule of queues/common/close.sql, and whose
-- wrapper cannot register.
SET LOCAL search_path = pg_catalog, pg_temp;
SELECT workers.locked_out
  FROM pg_class AS jobs, pg_namespace AS home, pg_proc AS entry, pg_proc AS requeue,
       LATERAL (
         SELECT min(rolname::text) FILTER (WHERE NOT may_register) AS locked_out,
                -- If some may register, the owner has chosen them. A new login with BYPASSRLS is seldom a worker.
                bool_or(is_admitted) AND NOT bool_or(may_register) AS are_all_locked_out
           FROM pg_roles AS r,
                LATERAL (SELECT has_schema_privilege(r.oid, home.oid, 'USAGE') AND has_function_privilege(r.oid, entry.oid, 'EXECUTE'),
                                NOT jobs.relrowsecurity OR EXISTS (
                                  SELECT FROM pg_policy, unnest(polroles) AS admitted
                                   WHERE polrelid = jobs.oid AND polpermissive AND polcmd <> 'r'
                                     AND pg_has_role(r.oid, nullif(admitted, 0), 'USAGE') IS NOT FALSE)
                        ) AS access (may_register, is_admitted)
          WHERE rolcanlogin AND has_any_column_privilege(r.oid, jobs.oid, 'UPDATE')
            AND has_schema_privilege(r.oid, jobs.relnamespace, 'USAGE') AND NOT pg_has_role(r.oid, jobs.relowner, 'USAGE')
            AND (is_admitted OR rolbypassrls)) AS workers
 WHERE jobs.relname = '@table_name@' AND jobs.relnamespace = (SELECT oid FROM pg_namespace WHERE nspname = @schema_name@)
   AND home.nspname = @home_name@
   AND (entry.proname, entry.pronamespace, entry.proowner) = ('@prefix@_incarnation_register', home.oid, jobs.relowner)
   AND (requeue.proname, requeue.pronamespace, requeue.proowner) = ('@prefix@_requeue', home.oid, jobs.relowner)
   AND (requeue.proacl IS NULL OR workers.are_all_locked_out
        -- The copy has default privileges. In the queue's schema, a GRANT ON ALL FUNCTIONS would look the same.
        OR home.oid <> jobs.relnamespace AND requeue.proacl = entry.proacl
           AND (NOT jobs.relrowsecurity OR has_function_privilege('public', requeue.oid, 'EXECUTE')))
