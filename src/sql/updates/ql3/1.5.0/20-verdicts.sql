
COMMENT ON FUNCTION ql3.ql3_settle IS
  'Ends a claim. The disposition is a probe''s verdict: running (check again later), unknown (count a failure, and check again with backoff) or not_running (call the transition). A verdict ends the claim whatever happens, unless the result is fenced. Three more dispositions never call the transition, and return settled or fenced: resolved (done, unless the source still lists the job or lists it again), retry (count a failure, and check again after delay) and manual (park the job until an operator releases it).';

COMMENT ON FUNCTION ql3.ql3_settle_page(varchar, uuid, text[], text[], bigint[], text[], interval[], text[], text[]) IS
  'Ends several claims of one batch as ql3_settle does, in one commit. Returns a result for each, in input order. For a retry, next_owners can name a preferred supervisor: an owner, or its part before the first colon. Other supervisors may claim the job 10 s after the retry is due, and only then does the retry count as a failure.';

COMMENT ON FUNCTION ql3.ql3_require_fence IS
  'Protects a change in the caller''s transaction. Raises an error if the claim is not held or its incident has ended. Otherwise it locks the claim until the transaction ends. Call it in the FROM clause of your UPDATE, and compare run_id and lost_at there.';
