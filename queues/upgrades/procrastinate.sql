ALTER TABLE IF EXISTS ql3_home.records
  ADD COLUMN IF NOT EXISTS attempts integer,
  ADD COLUMN IF NOT EXISTS worker_id bigint;
