
COMMENT ON FUNCTION ql3.ql3_settle_page(varchar, uuid, text[], text[], bigint[], text[], interval[], text[], text[]) IS
  'Ends several claims of one batch as ql3_settle does, in one commit. Returns a result for each, in input order. '
  'For a verdict or a retry, next_owners can name the supervisor that checks the job next: an owner, or its part before a colon, '
  'such as a host. Other supervisors may claim the job 10 s after it is due. An unknown that names another supervisor never counts '
  'a failure. A retry that names a supervisor counts one only when another claims the job.';

COMMENT ON FUNCTION ql3.ql3_conclude IS
  'Calls the source''s transition for the claimed incident and ends the claim, in one transaction. Returns concluded, fenced, or stale '
  'if the incident has ended, the transition declined, or a verdict on a dispatch must wait for its check_at. '
  'If the transition raises an error, nothing changes.';

COMMENT ON FUNCTION ql3.ql3_dispatch_settle IS
  'Stores the caller''s outcome, however late: succeeded, failed, unknown (for observe_after, a probe can record only a success), '
  'interrupted (unknown, but probes and releases wait for observe_after) or not_sent (after a permit, only with its ID). '
  'Returns recorded, foreign, concluded or absent.';

COMMENT ON FUNCTION ql3.ql3_dispatch_record IS
  'Records an action that was found in the external system but has no attempt. Returns recorded, or concluded if the item has one. '
  'After a promotion or restore, or during a manual halt, a success also replaces a failed or not_sent attempt that its caller '
  'reported. The item stays closed, as succeeded.';
