-- Installs or upgrades the leases and exit records of "ql3 run" for a custom source.
-- Run this as the owner of the source view, in one transaction. It can be rerun.

-- A logical subscriber stops at a table or a column that it lacks. A publication that no slot reads does no harm.
DO $ql3$
DECLARE
  incarnations constant regclass := pg_catalog.to_regclass($name$ql3_home.incarnations$name$);
  -- A table that has these has all the others too. No publication sends a generated column.
  newest constant name[] := '{renewed_db, renewed_system, spared_sessions, leased_at}';
BEGIN
  IF NOT newest <@ ARRAY(SELECT attname FROM pg_catalog.pg_attribute WHERE attrelid = incarnations AND attgenerated = '')
     AND (EXISTS (SELECT FROM pg_catalog.pg_publication WHERE puballtables)
          OR EXISTS (SELECT FROM pg_catalog.pg_publication_tables
                      WHERE pg_catalog.format('%I.%I', schemaname, tablename) = (
                              SELECT identity FROM pg_catalog.pg_identify_object('pg_catalog.pg_class'::regclass, incarnations, 0))))
     AND EXISTS (SELECT FROM pg_catalog.pg_replication_slots
                  WHERE plugin = 'pgoutput' AND database = pg_catalog.current_database())
     AND nullif(pg_catalog.current_setting('ql3_setup.allow_published', true), '')::boolean IS NOT TRUE THEN
    RAISE object_not_in_prerequisite_state USING
      MESSAGE = 'a publication would include a new table or column of this script',
      DETAIL = 'A subscriber that lacks it stops replicating.',
      HINT = 'Run the script on each subscriber first. Then repeat it here with PGOPTIONS="-c ql3_setup.allow_published=on", '
             'and run on each subscriber: ALTER SUBSCRIPTION name REFRESH PUBLICATION;';
  END IF;
END $ql3$;
