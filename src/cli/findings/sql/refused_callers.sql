-- The logins that may dispatch, but start with a value of the setting $1 that matches $2. $3 is whether this
-- session's own login may dispatch. For the others, the catalog does not show whether their profile has that kind.
WITH callers AS MATERIALIZED (
  SELECT r.oid, r.rolname, stored.setrole = r.oid AS has_own_value,
         -- A session that has a setting of its own cannot see the server's.
         coalesce(stored.value, CASE WHEN s.source IN ('user', 'database user', 'client', 'session') THEN s.boot_val
                                     ELSE s.setting END) ~* $2::text
         -- The options of a connection override what is stored.
         AND (r.rolname <> session_user OR s.setting ~* $2::text) AS is_refused
    FROM pg_catalog.pg_roles AS r CROSS JOIN pg_catalog.pg_settings AS s CROSS JOIN pg_catalog.pg_database AS d
    LEFT JOIN LATERAL (SELECT setrole, pg_catalog.split_part(entry, '=', 2) AS value
                         FROM pg_catalog.pg_db_role_setting, pg_catalog.unnest(setconfig) AS entry
                        WHERE pg_catalog.starts_with(entry, s.name || '=')
                          AND setrole IN (0::oid, r.oid) AND setdatabase IN (0::oid, d.oid)
                        ORDER BY setrole DESC, setdatabase DESC LIMIT 1) AS stored ON true
   WHERE s.name = $1::text AND d.datname = current_catalog AND r.rolcanlogin AND NOT r.rolsuper
     AND (r.rolname <> session_user OR $3::boolean)
     AND EXISTS (SELECT FROM pg_catalog.pg_proc AS f, pg_catalog.aclexplode(f.proacl) AS a
                  WHERE f.proname = 'ql3_dispatch_claim' AND f.pronamespace = 'ql3'::regnamespace
                    AND pg_catalog.pg_has_role(r.oid, nullif(a.grantee, 0::oid), 'MEMBER')))
SELECT pg_catalog.string_agg(oid::regrole::text, ', ' ORDER BY rolname) AS roles,
       pg_catalog.bool_or(rolname = session_user) IS TRUE AS includes_own_login,
       EXISTS (SELECT FROM callers WHERE NOT is_refused) AS has_other_caller
  FROM callers AS refused
 -- Such a member is the separate role that ql3 ready advises.
 WHERE is_refused AND NOT EXISTS (SELECT FROM callers AS member
                                   WHERE member.has_own_value AND NOT member.is_refused
                                     AND pg_catalog.pg_has_role(member.oid, refused.oid, 'MEMBER'))
