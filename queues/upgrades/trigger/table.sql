ALTER TABLE IF EXISTS ql3_home.takes
  ADD COLUMN IF NOT EXISTS steps jsonb;

ALTER TABLE IF EXISTS ql3_home.records
  ADD COLUMN IF NOT EXISTS edits jsonb,
  ADD COLUMN IF NOT EXISTS ended_attempt timestamptz,
  ADD COLUMN IF NOT EXISTS time_zone text,
  ADD COLUMN IF NOT EXISTS backend integer;

-- Functions whose arguments or results have changed.
DROP FUNCTION IF EXISTS ql3_home.version_entry(text, text, timestamptz, xid);
DROP FUNCTION IF EXISTS ql3_home.is_known_dead(text, text, timestamptz, xid);

-- Revision 3 had this function.
DO $$
BEGIN
  EXECUTE format('DROP FUNCTION IF EXISTS %I.%I(boolean)', ql3_given.home(), 'ql3_home_note_ending');
END $$;
