-- TRUNCATE ... RESTART IDENTITY reuses job IDs, and a new job must not inherit any record.
CREATE OR REPLACE FUNCTION @schema@.@prefix@_truncated() RETURNS trigger
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  DELETE FROM @schema@.@prefix@_deaths;
  DELETE FROM @schema@.@records@;
  RETURN NULL;
END $$;

DROP TRIGGER IF EXISTS ql3_truncated ON @table@;
CREATE TRIGGER ql3_truncated AFTER TRUNCATE ON @table@
  FOR EACH STATEMENT EXECUTE FUNCTION @schema@.@prefix@_truncated();

-- Other roles must not attach these functions to tables of their own.
REVOKE ALL ON FUNCTION @schema@.@prefix@_taken(), @schema@.@prefix@_truncated() FROM PUBLIC;
