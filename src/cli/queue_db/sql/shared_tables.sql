-- Notes the shared tables that exist at this point, for the templates readers.sql and subscribers.sql.
SELECT FROM set_config('ql3_preset.@tables@', ARRAY(
  SELECT c.oid FROM pg_class AS c JOIN pg_namespace AS n ON n.oid = c.relnamespace
   WHERE n.nspname = @home_name@ AND c.relkind = 'r'
     AND c.relname ~ '^ql3_watch_(holds|sources|sightings|presence|reports|history|events)$'
   ORDER BY c.relname)::text, true);
