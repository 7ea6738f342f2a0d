
COMMENT ON FUNCTION ql3.ql3_conclude IS
  'Calls the source''s transition for the claimed incident and ends the claim, in one transaction. Returns concluded, fenced, or stale '
  'if the incident has ended or the transition declined. For a dispatch, every verdict but succeeded is also stale before its check_at, '
  'or if ql3 dispatch left its program running. If the transition raises an error, nothing changes.';

COMMENT ON FUNCTION ql3.ql3_settle_page(varchar, uuid, text[], text[], bigint[], text[], interval[], text[], text[]) IS
  'Ends several claims of one batch as ql3_settle does, in one commit. Returns a result for each, in input order. '
  'For a verdict or a retry, next_owners can name the supervisor that checks the job next: an owner, or its part before a colon, '
  'such as a host. Other supervisors may claim the job 10 s after it is due. An unknown that names another supervisor never counts '
  'a failure. A retry that names a supervisor counts one only when another claims the job, and never with the note running.';
