
COMMENT ON FUNCTION ql3.ql3_conclude IS
  'Calls the source''s transition for the claimed incident and ends the claim, in one transaction. Returns concluded, fenced, or stale '
  'if the incident has ended or the transition declined. For a dispatch, every verdict but succeeded is also stale before its check_at, '
  'or if ql3 dispatch left its program running. If the transition raises an error, nothing changes.';
