
-- A handover asks whether the job's host still claims.
CREATE INDEX recovery_pages_host_idx ON ql3.recovery_pages (pg_catalog.split_part(owner, ':', 1), claimed_at);
