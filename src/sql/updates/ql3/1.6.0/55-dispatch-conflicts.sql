
CREATE FUNCTION ql3.ql3_dispatch_acknowledge(attempt uuid, reason text)
  RETURNS text LANGUAGE c VOLATILE PARALLEL UNSAFE SET search_path = pg_catalog, pg_temp
  AS '$libdir/ql3', 'ql3_dispatch_acknowledge';
COMMENT ON FUNCTION ql3.ql3_dispatch_acknowledge IS
  'Removes the conflicts of an attempt''s item from dispatches_open until another outcome is stored. The item stays closed. '
  'Returns acknowledged, or stale if the attempt has no conflict.';

-- An acknowledgment is the audit event that has the attempt's present outcomes (src/pg/dispatch/acknowledge.cpp).
-- A pruned attempt that stands beside another of its item is found by the digests of src/pg/dispatch/tombstones.cpp.
CREATE OR REPLACE VIEW ql3.dispatches_open WITH (security_barrier) AS
  SELECT o.attempt, o.request_uid, o.item, o.attempt_no, o.action,
         CASE WHEN o.conflict THEN 'conflict' WHEN o.state = 'unknown' THEN 'unknown'
              WHEN o.observe_at <= statement_timestamp() OR starts_with(o.detail, 'ql3:interrupted') THEN 'overdue'
              WHEN o.permitted THEN 'in flight' ELSE 'claimed' END AS standing,
         o.state, o.writer, o.permitted, o.claimed_at, o.permitted_at, o.observe_at, o.concluded_at,
         statement_timestamp() - o.claimed_at AS age, o.writer_outcome, o.judged_outcome, o.override_outcome,
         o.conflict, EXISTS (SELECT FROM ql3.dispatch_halted) AS halted, o.detail
    FROM (SELECT d.attempt, d.request_uid, d.item, d.attempt_no, d.action, d.state, d.writer,
                 d.permitted_at IS NOT NULL AS permitted, d.claimed_at, d.permitted_at, d.observe_at, d.concluded_at,
                 d.writer_outcome, d.judged_outcome, d.override_outcome, d.detail,
                 d.disagrees OR EXISTS (
                   SELECT FROM ql3.dispatches AS other
                    WHERE other.request_uid = d.request_uid AND other.item = d.item
                      AND other.state <> 'released' AND other.attempt <> d.attempt)
                 OR (d.attempt_no > 1 AND EXISTS (
                   SELECT FROM ql3.dispatch_tombstones AS t
                    WHERE t.request_digest = sha256(int8send(octet_length(d.request_uid)) || convert_to(d.request_uid, getdatabaseencoding()))
                      AND t.item_digest = sha256(int8send(octet_length(d.request_uid)) || convert_to(d.request_uid, getdatabaseencoding())
                                                 || int8send(octet_length(d.item)) || convert_to(d.item, getdatabaseencoding()))
                      AND t.state <> 'released')) AS conflict
            FROM (SELECT c.attempt, c.request_uid, c.item, c.attempt_no, c.action, c.state, c.writer, c.claimed_at, c.permitted_at,
                         c.observe_at, c.concluded_at, c.writer_outcome, c.judged_outcome, c.override_outcome, c.detail, c.disagrees
                    FROM ql3.dispatches AS c WHERE c.state = 'claimed'
                  UNION ALL
                  SELECT c.attempt, c.request_uid, c.item, c.attempt_no, c.action, c.state, c.writer, c.claimed_at, c.permitted_at,
                         c.observe_at, c.concluded_at, c.writer_outcome, c.judged_outcome, c.override_outcome, c.detail, c.disagrees
                    FROM ql3.dispatches AS c
                   WHERE (c.state = 'unknown' OR c.disagrees OR (c.attempt_no > 1 AND c.state <> 'released'))
                     AND c.state <> 'claimed' AND c.state <> 'released') AS d
          UNION ALL
          -- pg_upgrade would name a constant that has no alias, and the view would then differ from the contract.
          SELECT t.attempt, t.request_uid, t.item, t.attempt_no, NULL::text AS action, t.state, t.writer, t.permitted, t.claimed_at,
                 NULL::timestamptz AS permitted_at, NULL::timestamptz AS observe_at, t.concluded_at,
                 t.writer_outcome, t.judged_outcome, t.override_outcome, 'pruned'::text AS detail, true AS conflict
            FROM ql3.dispatch_tombstones AS t WHERE t.disagrees AND t.state <> 'released') AS o
   WHERE CASE WHEN o.conflict THEN NOT EXISTS (
                SELECT FROM ql3.audit_events AS e
                 WHERE e.kind = 'dispatch' AND e.id = o.attempt::text AND e.action = 'acknowledge_conflict'
                   AND e.after = jsonb_build_object('caller', o.writer_outcome, 'probe', o.judged_outcome, 'operator', o.override_outcome))
              ELSE o.state = 'claimed' OR o.state = 'unknown' END
     AND ql3.may_see('dispatch');
COMMENT ON VIEW ql3.dispatches_open IS
  'Attempts that are undecided or have an unacknowledged conflict, including pruned ones. '
  'standing is claimed, in flight, overdue, unknown or conflict. halted is true while no new dispatch can start.';
