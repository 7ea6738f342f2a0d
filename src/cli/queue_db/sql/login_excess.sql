-- One privilege that the login has and the owner lacks, if there is any. SET ROLE would not confine
-- the owner's code, which can run RESET ROLE.
WITH owner AS (SELECT * FROM pg_roles WHERE rolname = @owner_name@),
extra AS (
  SELECT r.* FROM pg_roles AS r, owner
   WHERE pg_has_role(session_user, r.oid, 'MEMBER') AND NOT pg_has_role(owner.oid, r.oid, 'MEMBER')),
objects AS (
  SELECT tableoid, oid, relname AS name, relowner AS owner FROM pg_class WHERE relpersistence <> 't'
  UNION ALL
  SELECT tableoid, oid, proname, proowner FROM pg_proc),
excess (rank, what) AS (
  SELECT 1, 'superuser privileges' FROM extra WHERE rolsuper
  UNION ALL
  SELECT 2, 'the attribute ' || attribute.name
    FROM extra, owner, LATERAL (VALUES ('CREATEROLE', extra.rolcreaterole > owner.rolcreaterole),
                                       ('CREATEDB', extra.rolcreatedb > owner.rolcreatedb),
                                       ('REPLICATION', extra.rolreplication > owner.rolreplication),
                                       ('BYPASSRLS', extra.rolbypassrls > owner.rolbypassrls))
                       AS attribute (name, is_extra)
   WHERE attribute.is_extra
  UNION ALL
  SELECT 3, format('the privileges of role %I', rolname) FROM extra WHERE oid < 16384  -- predefined
  UNION ALL
  -- A role that was created for the watcher has grants on the owner's objects, and owns ql3's.
  SELECT 4, 'privileges on ' || pg_describe_object(d.classid, d.objid, 0)
    FROM extra JOIN pg_shdepend AS d ON d.refobjid = extra.oid AND d.refclassid = 'pg_authid'::regclass
    JOIN pg_database AS here ON here.oid = d.dbid AND here.datname = current_database()
    JOIN objects AS o ON (o.tableoid, o.oid) = (d.classid, d.objid), owner
   WHERE NOT pg_has_role(owner.oid, o.owner, 'MEMBER') AND o.name !~ '^ql3_')
SELECT session_user, what FROM excess ORDER BY rank, what LIMIT 1
