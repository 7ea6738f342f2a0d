
CREATE FUNCTION ql3.ql3_dispatch_release(attempt uuid, reason text)
  RETURNS text LANGUAGE c VOLATILE PARALLEL UNSAFE SET search_path = pg_catalog, pg_temp
  AS '$libdir/ql3', 'ql3_dispatch_release';
COMMENT ON FUNCTION ql3.ql3_dispatch_release IS
  'Asserts that an attempt had no effect, and makes its item sendable again. A false assertion repeats the action. '
  'Returns released, or why not: succeeded, conflict, silent (its caller stored neither failed nor unknown) or stale (no such attempt).';

CREATE VIEW ql3.dispatch_attempts WITH (security_barrier) AS
  SELECT d.attempt, d.request_uid, d.item, d.action, d.state, d.writer_outcome, d.detail, d.claimed_at,
         CASE WHEN d.state = 'released' THEN 'released'
              -- pg_upgrade would regroup an IN list, and the view would then differ from the contract.
              WHEN 'succeeded' = d.writer_outcome OR 'succeeded' = d.judged_outcome
                OR 'succeeded' = d.override_outcome THEN 'succeeded'
              WHEN d.contradicted OR EXISTS (
                SELECT FROM ql3.dispatches AS other
                 WHERE other.request_uid = d.request_uid AND other.item = d.item AND other.state <> 'released'
                   AND other.attempt <> d.attempt) THEN 'conflict'
              WHEN d.writer_outcome IS NULL OR d.writer_outcome = 'not_sent' THEN 'silent' END AS obstacle,
         d.permit_digest IS NULL AND d.lineage IN (
           SELECT l.lineage FROM ql3.dispatch_lineage AS l NATURAL JOIN ql3.ql3_live_lineage()) AS never_permitted
    FROM ql3.dispatches AS d WHERE ql3.may_see('dispatch');
COMMENT ON VIEW ql3.dispatch_attempts IS
  'Every attempt that was not pruned. obstacle is NULL if ql3_dispatch_release can free it. '
  'never_permitted is false if a promotion or restore may have lost its permit.';

-- ql3_dispatch_reassert stores a success without a permit by design, and concludes it at the instant of its claim.
CREATE INDEX dispatches_unpermitted_idx ON ql3.dispatches (concluded_at)
  WHERE permit_digest IS NULL AND writer_outcome = 'succeeded' AND override_outcome IS NULL AND concluded_at <> claimed_at;

CREATE VIEW ql3.dispatch_usage WITH (security_barrier) AS
  SELECT EXISTS (SELECT FROM ql3.dispatches) OR EXISTS (SELECT FROM ql3.dispatch_tombstones) AS in_use,
         ARRAY(SELECT d.attempt FROM ql3.dispatches AS d
                WHERE d.permit_digest IS NULL AND d.writer_outcome = 'succeeded' AND d.override_outcome IS NULL
                  AND d.concluded_at <> d.claimed_at AND d.concluded_at > statement_timestamp() - interval '24 hours'
                  AND d.lineage IN (SELECT l.lineage FROM ql3.dispatch_lineage AS l NATURAL JOIN ql3.ql3_live_lineage())
                ORDER BY d.concluded_at DESC LIMIT 1000) AS unpermitted_successes
   WHERE ql3.may_see('dispatch');
COMMENT ON VIEW ql3.dispatch_usage IS
  'Whether any dispatch is recorded, and up to 1,000 attempts that succeeded without a permit in the last 24 hours and have no override.';
