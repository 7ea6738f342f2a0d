
COMMENT ON FUNCTION ql3.ql3_dispatch_settle IS
  'Stores the caller''s outcome, however late: succeeded, failed, unknown (a probe may check it at once), '
  'interrupted (unknown, but probes and releases wait for observe_after) or not_sent (after a permit, only with its ID). '
  'Returns recorded, foreign, concluded or absent.';
COMMENT ON FUNCTION ql3.ql3_dispatch_release IS
  'Asserts that an attempt had no effect, and makes its item sendable again. A false assertion repeats the action. '
  'Returns released, or why not: succeeded, conflict, silent (its caller''s outcome does not allow it), '
  'interrupted (its action may still be running) or stale (no such attempt).';
COMMENT ON FUNCTION ql3.ql3_dispatch_record IS
  'Records an action that was found in the external system but has no attempt. Returns recorded, or concluded if the item has one. '
  'After a promotion or restore, or during a manual halt, a success also releases an attempt that its caller reported and that is '
  'failed or not_sent.';

CREATE INDEX dispatches_unsent_idx ON ql3.dispatches (claimed_at) WHERE state = 'not_sent';

-- While the caller's outcome is unknown, observe_at is the time at which it was stored. If the caller was interrupted, it
-- is observe_after later, and the detail has a mark (src/core/dispatch_result.hpp).
CREATE OR REPLACE VIEW ql3.dispatch_attempts WITH (security_barrier) AS
  SELECT d.attempt, d.request_uid, d.item, d.action, d.state, d.writer_outcome, d.detail, d.claimed_at,
         CASE WHEN d.state = 'released' THEN 'released'
              -- pg_upgrade would regroup an IN list, and the view would then differ from the contract.
              WHEN 'succeeded' = d.writer_outcome OR 'succeeded' = d.judged_outcome
                OR 'succeeded' = d.override_outcome THEN 'succeeded'
              WHEN d.contradicted OR EXISTS (
                SELECT FROM ql3.dispatches AS other
                 WHERE other.request_uid = d.request_uid AND other.item = d.item AND other.state <> 'released'
                   AND other.attempt <> d.attempt) THEN 'conflict'
              WHEN d.writer_outcome = 'not_sent' AND d.permit_digest IS NULL AND NOT pg_is_in_recovery()
               AND d.lineage NOT IN (SELECT l.lineage FROM ql3.dispatch_lineage AS l NATURAL JOIN ql3.ql3_live_lineage())
               AND NOT EXISTS (SELECT FROM ql3.dispatch_halted) THEN NULL
              WHEN d.writer_outcome IS NULL OR d.writer_outcome = 'not_sent' THEN 'silent'
              WHEN d.writer_outcome = 'unknown' AND starts_with(d.detail, 'ql3:interrupted')
               AND d.observe_at > statement_timestamp() THEN 'interrupted' END AS obstacle,
         d.permit_digest IS NULL AND d.lineage IN (
           SELECT l.lineage FROM ql3.dispatch_lineage AS l NATURAL JOIN ql3.ql3_live_lineage()) AS never_permitted,
         d.judged_outcome, d.override_outcome,
         CASE WHEN d.writer_outcome = 'unknown' AND starts_with(d.detail, 'ql3:interrupted') THEN d.observe_at
              WHEN d.writer_outcome = 'unknown' THEN d.observe_at + d.observe_after * interval '1 microsecond'
              WHEN d.writer_outcome = 'not_sent' THEN d.concluded_at + d.observe_after * interval '1 microsecond'
              WHEN d.writer_outcome = 'failed' THEN d.concluded_at END AS check_at
    FROM ql3.dispatches AS d WHERE ql3.may_see('dispatch');
COMMENT ON VIEW ql3.dispatch_attempts IS
  'Every attempt that was not pruned. obstacle is NULL if ql3_dispatch_release can free it. '
  'Before check_at, the external system may still be working on it. '
  'never_permitted is false if a promotion or restore may have lost its permit.';
