ALTER TABLE IF EXISTS ql3_home.records
  ADD COLUMN IF NOT EXISTS taken_at timestamptz,
  ADD COLUMN IF NOT EXISTS is_registered boolean;
