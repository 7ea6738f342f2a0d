
COMMENT ON FUNCTION ql3.ql3_claim IS
  'Claims up to page_size jobs for the duration of the lease. New jobs are taken in the order of lost_at, and jobs that are due again '
  'in the order of their due times. Both share each batch. If kinds is NULL, it covers every kind granted to the caller. '
  'Pass a token to make the call safe to repeat: a repeat returns the claims still held and takes no new ones. '
  'An empty result means that nothing is claimable now. A claim that found nothing leaves its token unused, so its repeat can claim jobs. '
  'An unreadable source raises a WARNING.';

COMMENT ON FUNCTION ql3.ql3_settle IS
  'Ends a claim. The disposition is a probe''s verdict: running (check again later), unknown (count a failure, and check again with backoff) '
  'or not_running (call the transition). The verdicts running and unknown return settled. '
  'not_running returns concluded if the transition has changed the job. It returns failed or no_transition if the transition raised an error, '
  'timed out or is missing, which counts a failure. It returns later (a row was locked), paused or blind (the source is unreadable) '
  'without counting one. After these five results, the job is retried. '
  'Any verdict can return stale (the job has changed since the claim, or the transition declined), parked (the job has reached max_failures) '
  'or fenced (the claim is no longer yours, and nothing changed). Every result but fenced ends the claim. '
  'Three more dispositions never call the transition, and return settled or fenced: resolved (done, unless the source still lists the job '
  'or lists it again), retry (count a failure, and check again after delay) and manual (park the job until an operator releases it).';
