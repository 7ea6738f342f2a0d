-- A subscriber stops at the first change to a table that it lacks.
DO $$
DECLARE
  publication name := (SELECT min(pubname::text) FROM pg_publication WHERE puballtables);
BEGIN
  IF publication IS NULL AND to_regclass('pg_publication_namespace') IS NOT NULL THEN
    SELECT p.pubname INTO publication
      FROM pg_publication AS p
      JOIN pg_publication_namespace AS s ON s.pnpubid = p.oid
      JOIN pg_namespace AS n ON n.oid = s.pnnspid
     WHERE n.nspname = ql3_given.home();
  END IF;
  -- It also stops at a column that it lacks, and a publication may list the tables by name.
  IF publication IS NULL THEN
    SELECT min(pubname::text) INTO publication
      FROM pg_publication AS p
      JOIN pg_publication_rel AS listed ON listed.prpubid = p.oid
      JOIN pg_class AS t ON t.oid = listed.prrelid
      JOIN pg_namespace AS n ON n.oid = t.relnamespace
     WHERE n.nspname = ql3_given.home() AND t.relname LIKE 'ql3%incarnations'
       AND NOT EXISTS (SELECT FROM pg_attribute WHERE attrelid = t.oid AND attname = 'leased_at' AND attgenerated = '');
  END IF;
  IF publication IS NOT NULL THEN
    RAISE object_not_in_prerequisite_state USING
      MESSAGE = format('publication %I would include ql3''s tables', publication),
      DETAIL = 'A subscriber that lacks these tables or their new columns stops replicating.',
      HINT = 'Run ql3 setup with the same options on each subscriber first, with --outbox for any --on-recovery. '
             'If the queue uses the extension, run ql3 attach with --install-only there instead. '
             'Then repeat the command here with --allow-published, and run on each subscriber: '
             'ALTER SUBSCRIPTION name REFRESH PUBLICATION;';
  END IF;
END $$;
