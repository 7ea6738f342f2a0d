-- Wrappers find the table of incarnations.sql by this comment. One that loses sight of the table stops enforcing its
-- lease, so no lease may expire before it has been renewed under the new name.
DO $$
DECLARE
  leases constant regclass := 'ql3_home.incarnations';
  description constant text := 'ql3 leases of schema ' || ql3_given.schema();
BEGIN
  IF ql3_given.home_changes() OR obj_description(leases, 'pg_class') IS DISTINCT FROM description THEN
    UPDATE ql3_home.incarnations SET freezes = false, leased_at = NULL WHERE ended_at IS NULL AND freezes;
  END IF;
  EXECUTE format('COMMENT ON TABLE %s IS %L', leases, description);
END $$;
