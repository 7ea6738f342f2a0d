ALTER TABLE IF EXISTS ql3_home.records
  ADD COLUMN IF NOT EXISTS claimed_at double precision,
  ADD COLUMN IF NOT EXISTS job_id bigint,
  ADD COLUMN IF NOT EXISTS process_id bigint;

-- The records of revision 2 are current while its trigger fires. The adapter deletes those that are not.
DO $$
BEGIN
  IF to_regclass('ql3_home.records') IS NOT NULL AND current_setting('ql3_preset.trigger_state') IN ('O', 'A') THEN
    UPDATE ql3_home.records AS a SET claimed_at = date_part('epoch', c.created_at)
      FROM ql3_queue.jobs AS c WHERE c.id = a.claim_id AND a.claimed_at IS NULL;
  END IF;
END $$;
