
-- A logical subscriber stops at the first row of a table that it lacks. A publication that no slot reads does no harm.
-- A restore must always succeed. Only pg_dump's output turns row_security off before it creates an extension.
DO $$
BEGIN
  IF EXISTS (SELECT FROM pg_publication WHERE puballtables)
     AND EXISTS (SELECT FROM pg_replication_slots WHERE plugin = 'pgoutput' AND database = current_database())
     AND current_setting('row_security') = 'on'
     AND nullif(current_setting('ql3_setup.allow_published', true), '')::boolean IS NOT TRUE THEN
    RAISE object_not_in_prerequisite_state USING
      MESSAGE = 'a publication FOR ALL TABLES would include the tables of this extension',
      DETAIL = 'A subscriber that lacks these tables stops replicating.',
      HINT = 'Create the extension on each subscriber first. Then repeat the command here, after '
             'SET ql3_setup.allow_published = on; and run on each subscriber: ALTER SUBSCRIPTION name REFRESH PUBLICATION;';
  END IF;
END $$;
