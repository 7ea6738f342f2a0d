ALTER TABLE IF EXISTS ql3_home.incarnations
  ADD COLUMN IF NOT EXISTS presume_after interval,
  ADD COLUMN IF NOT EXISTS backend integer,
  ADD COLUMN IF NOT EXISTS tag_seen boolean NOT NULL DEFAULT false,
  ADD COLUMN IF NOT EXISTS away_since timestamptz,
  ADD COLUMN IF NOT EXISTS returned_at timestamptz,
  ADD COLUMN IF NOT EXISTS heard_at timestamptz,
  ADD COLUMN IF NOT EXISTS presumed_at timestamptz,
  ADD COLUMN IF NOT EXISTS presumed_on timestamptz,
  ADD COLUMN IF NOT EXISTS presumed_by text,
  ADD COLUMN IF NOT EXISTS forfeited boolean NOT NULL DEFAULT false,
  ADD COLUMN IF NOT EXISTS hides_children boolean NOT NULL DEFAULT false,
  ADD COLUMN IF NOT EXISTS children integer[],
  ADD COLUMN IF NOT EXISTS children_at timestamptz,
  ADD COLUMN IF NOT EXISTS renewed_in oid,
  ADD COLUMN IF NOT EXISTS renewed_db oid,
  ADD COLUMN IF NOT EXISTS renewed_system bigint,
  ADD COLUMN IF NOT EXISTS spared_sessions integer[],
  ADD COLUMN IF NOT EXISTS leased_at timestamptz,
  SET (fillfactor = 10);

-- Up to revision 14, leased_at was a generated column. PostgreSQL 18 refuses to update a published table that has
-- such a column and REPLICA IDENTITY FULL. Before that, it did not exist, and renewed_at had an index.
ALTER TABLE ql3_home.incarnations ALTER COLUMN leased_at DROP EXPRESSION IF EXISTS;
UPDATE ql3_home.incarnations SET leased_at = renewed_at WHERE freezes AND ended_at IS NULL AND leased_at IS NULL;
DO $ql3$
DECLARE
  former regclass;
BEGIN
  FOR former IN
    SELECT i.oid FROM pg_catalog.pg_class AS i JOIN pg_catalog.pg_class AS t USING (relnamespace, relowner)
     WHERE t.reltype = pg_catalog.pg_typeof(NULL::ql3_home.incarnations)::oid AND i.relname = 'ql3_home_incarnations_leased'
  LOOP
    EXECUTE pg_catalog.format('DROP INDEX %s', former);
  END LOOP;
END $ql3$;
