-- A separate schema keeps these objects away from the application's schema tools.
-- Revision 1 kept its tables in the queue's schema.
SELECT FROM set_config('ql3_preset.moved_tables', ARRAY(
  SELECT c.oid FROM pg_class AS c JOIN pg_namespace AS n ON n.oid = c.relnamespace
   WHERE n.nspname = @schema_name@ AND c.relkind = 'r' AND pg_get_userbyid(c.relowner) = current_user
     AND c.relname ~ '^ql3_watch_(holds|sources|sightings|presence|reports|history|events)$'
   ORDER BY c.relname <> 'ql3_watch_holds'  -- the lock order of watchers
)::text, true);
@reject_replicated@
DO $$
DECLARE
  found regclass;
BEGIN
  IF NOT EXISTS (SELECT FROM pg_namespace WHERE nspname = @home_name@) THEN
    CREATE SCHEMA @home@;
  END IF;
  FOREACH found IN ARRAY current_setting('ql3_preset.moved_tables')::oid[] LOOP
    EXECUTE format('ALTER TABLE %s SET SCHEMA %I', found, @home_name@);
  END LOOP;
END $$;
