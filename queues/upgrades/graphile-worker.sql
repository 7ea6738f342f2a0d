ALTER TABLE IF EXISTS ql3_home.ql3_workers
  ADD COLUMN IF NOT EXISTS registered_at timestamptz,
  ADD COLUMN IF NOT EXISTS seen_at timestamptz NOT NULL DEFAULT now();
-- The older rows keep NULL, because their time is not known.
ALTER TABLE IF EXISTS ql3_home.ql3_workers ALTER COLUMN registered_at SET DEFAULT now();
