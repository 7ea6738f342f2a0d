
DROP INDEX ql3.recovery_pages_host_idx;

-- The retries that name a supervisor, in the order in which it may claim them.
CREATE INDEX run_recovery_controls_reserved_idx ON ql3.run_recovery_controls (kind, owner, next_claim_at)
  WHERE next_claim_at IS NOT NULL AND owner IS NOT NULL;

-- Until now, such a retry had its place in due_at, and was reserved for 10 s from next_claim_at. A subscriber may
-- already have converted rows from its publisher. The library also reads the old form, which a dump can bring back.
UPDATE ql3.run_recovery_controls SET next_claim_at = due_at, due_at = next_claim_at + interval '10 s'
 WHERE owner IS NOT NULL AND due_at <= next_claim_at;

COMMENT ON COLUMN ql3.run_recovery_controls.due_at IS
  'When every supervisor''s claim next considers the job. NULL means only when its source lists it again. '
  'The preferred supervisor of a retry goes by next_claim_at.';

COMMENT ON FUNCTION ql3.ql3_settle_page(varchar, uuid, text[], text[], bigint[], text[], interval[], text[], text[]) IS
  'Ends several claims of one batch as ql3_settle does, in one commit. Returns a result for each, in input order. '
  'For a verdict or a retry, next_owners can name the supervisor that checks the job next: an owner, or its part before a colon, '
  'such as a host. Other supervisors may claim the job 10 s after it is due, or up to five minutes after a repeated, unanswered handover. '
  'An unknown that names another supervisor is a handover, and never counts '
  'a failure. A retry that names a supervisor counts one only when another claims the job, and never with the note running.';
