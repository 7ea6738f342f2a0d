ALTER TABLE IF EXISTS ql3_home.records
  ADD COLUMN IF NOT EXISTS taken_at timestamptz;
