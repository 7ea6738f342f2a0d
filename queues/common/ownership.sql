-- CREATE TABLE IF NOT EXISTS must not adopt a table of another role: its triggers would run as us.
DO $$
DECLARE
  foreign_table regclass;
BEGIN
  SELECT oid INTO foreign_table
    FROM pg_class
   WHERE oid IN (to_regclass('@schema@.@prefix@_attempts'),
                 to_regclass('@schema@.@prefix@_connections'),
                 to_regclass('@schema@.@prefix@_deaths'),
                 to_regclass('@schema@.@prefix@_doing'),
                 to_regclass('@schema@.ql3_workers'))
     AND pg_get_userbyid(relowner) <> current_user;
  IF FOUND THEN
    RAISE 'table % belongs to another role', foreign_table
      USING HINT = format('Drop it, or change its owner to %I.', current_user);
  END IF;
END $$;
