ALTER TABLE IF EXISTS ql3_home.records
  ADD COLUMN IF NOT EXISTS claimed_at double precision,
  ADD COLUMN IF NOT EXISTS job_id bigint,
  ADD COLUMN IF NOT EXISTS process_id bigint;
