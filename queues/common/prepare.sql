-- Creates ql3's schema, and follows a change of the job table's owner. This needs the privileges
-- of the caller, and runs no code of the owner.
DO $$
DECLARE
  owner constant name := (SELECT pg_get_userbyid(relowner) FROM pg_class
                           WHERE oid = 'ql3_queue.jobs'::regclass);
  home record;
  object record;
  statement text;
BEGIN
  IF ql3_given.home() <> ql3_given.schema() THEN
    SELECT pg_get_userbyid(nspowner) AS owner INTO home
      FROM pg_namespace WHERE nspname = ql3_given.home();
    IF NOT FOUND THEN
      EXECUTE format('CREATE SCHEMA %I AUTHORIZATION %I', ql3_given.home(), owner);
      -- Undo default privileges.
      FOR statement IN
        SELECT DISTINCT format('REVOKE ALL ON SCHEMA %I FROM %s', nspname,
                               coalesce(nullif(grantee, 0)::regrole::text, 'PUBLIC'))
          FROM pg_namespace, aclexplode(nspacl)
         WHERE nspname = ql3_given.home() AND grantee <> nspowner
      LOOP
        EXECUTE statement;
      END LOOP;
    ELSIF home.owner NOT IN (owner, ql3_given.former_owner()) THEN
      RAISE 'schema % belongs to another role', ql3_given.home()
        USING HINT = format('Drop it, or change its owner to %I.', owner);
    END IF;
  END IF;

  BEGIN
    IF ql3_given.home() <> ql3_given.schema() AND NOT EXISTS (
         SELECT FROM pg_namespace
          WHERE nspname = ql3_given.home() AND pg_get_userbyid(nspowner) = owner) THEN
      EXECUTE format('ALTER SCHEMA %I OWNER TO %I', ql3_given.home(), owner);
    END IF;
    FOR object IN SELECT * FROM ql3_inline.objects AS own LOOP
      CONTINUE WHEN pg_get_userbyid(object.owner) = owner OR object.type = 'INDEX';
      EXECUTE format('ALTER %s %s OWNER TO %I', object.type, object.identity, owner);
    END LOOP;
  EXCEPTION WHEN insufficient_privilege THEN
    RAISE insufficient_privilege USING
      MESSAGE = format('cannot transfer ql3''s objects to role %I, which owns the job table', owner),
      DETAIL = SQLERRM,
      HINT = 'That needs a superuser, or a member of both roles. "ql3 doctor" prints the steps.';
  END;
END $$;
