-- A subscriber finds a table by its name, so it stops whichever server moves the table first.
-- The caller has put an array of OIDs into the setting moved_tables.
DO $$
DECLARE
  moved regclass;
BEGIN
  FOREACH moved IN ARRAY current_setting('ql3_preset.moved_tables')::oid[] LOOP
    CONTINUE WHEN moved::oid NOT IN (SELECT * FROM ql3_inline.replicated AS replicated);
    RAISE object_not_in_prerequisite_state USING
      MESSAGE = format('cannot move or replace table %s, because it is replicated', moved),
      DETAIL = 'A subscriber stops replicating if a table does not have the same name as on the publisher.',
      HINT = 'Detach each queue of the schema, first on the publisher and then on each subscriber. '
             'That deletes its history, pauses and options, and ends the protection of the jobs that are running. '
             'Then set it up again with all its options, first on each subscriber.';
  END LOOP;
END $$;
