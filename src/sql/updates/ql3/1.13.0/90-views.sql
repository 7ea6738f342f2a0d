
COMMENT ON VIEW ql3.dispatch_halted IS
  'Reasons why dispatch is halted: manual halts, and unconfirmed promotions or restores. After a promotion or restore, no '
  'action from before the time since lacks its record. A uid of ql3_new_request passes unless a row has stops_new_requests. '
  'A standby shows only manual halts.';

SELECT ql3_update.replace_views($view$
CREATE OR REPLACE VIEW ql3.dispatch_halted WITH (security_barrier) AS
  SELECT h.halt, 'by hand'::text AS cause, h.reason, h.actor, h.halted_at AS since, true AS stops_new_requests
    FROM ql3.dispatch_halts AS h WHERE h.ended_at IS NULL AND ql3.may_see('dispatch')
  UNION ALL
  SELECT NULL::uuid AS halt, 'promoted or restored'::text AS cause,
         CASE WHEN restored.backup IS NOT NULL
              THEN format('this server was restored from the backup of %s, and is not confirmed', restored.backup)
              ELSE format('rows of system identifier %s, timeline %s, are not covered by a confirmation',
                          min(l.system_identifier), min(l.timeline)) END AS reason,
         NULL::text AS actor,
         -- Whatever was lost came after the last claim that has survived. A confirmation closes the gaps before it.
         coalesce((SELECT min(coalesce((SELECT d.claimed_at
                                          FROM (SELECT n.lineage, n.claimed_at FROM ql3.dispatches AS n
                                                 WHERE n.state IN ('succeeded', 'failed', 'not_sent', 'released')
                                                 ORDER BY n.concluded_at DESC LIMIT 10000) AS d
                                         WHERE d.lineage = gap.lineage LIMIT 1), gap.seen_at)) AS began
                     FROM ql3.dispatch_lineage AS gap
                    WHERE NOT EXISTS (SELECT FROM ql3.dispatch_confirmations AS c WHERE gap.lineage = ANY (c.covered))),
                  max(l.seen_at)) AS since,
         -- As in src/pg/dispatch/new_request.cpp: this lineage is another installation's, and no earlier timeline of
         -- the present one has confirmed it.
         bool_or((l.system_identifier <> live.system_identifier OR l.database <> live.database
                  OR l.installation <> live.installation)
                 AND NOT EXISTS (
                   SELECT FROM ql3.dispatch_confirmations AS c JOIN ql3.dispatch_lineage AS made ON made.lineage = c.lineage
                    WHERE l.lineage = ANY (c.covered) AND made.system_identifier = live.system_identifier
                      AND made.database = live.database AND made.installation = live.installation)) AS stops_new_requests
    FROM ql3.dispatch_lineage AS l CROSS JOIN ql3.ql3_live_lineage() AS live
    LEFT JOIN ql3.ql3_live_backup() AS restored ON restored.needs_confirmation
   WHERE ql3.may_see('dispatch') AND live.system_identifier IS NOT NULL
     AND (l.system_identifier IS DISTINCT FROM live.system_identifier OR l.timeline IS DISTINCT FROM live.timeline
          OR l.database IS DISTINCT FROM live.database OR l.installation IS DISTINCT FROM live.installation)
     AND coalesce(current_setting('ql3.dispatch_after_promotion', true), 'halt') <> 'allow'
     AND NOT EXISTS (
       SELECT FROM ql3.dispatch_confirmations AS c JOIN ql3.dispatch_lineage AS made ON made.lineage = c.lineage
        WHERE l.lineage = ANY (c.covered)
          AND made.system_identifier IS NOT DISTINCT FROM live.system_identifier
          AND made.timeline IS NOT DISTINCT FROM live.timeline AND made.database IS NOT DISTINCT FROM live.database
          AND made.installation IS NOT DISTINCT FROM live.installation)
   GROUP BY restored.backup, CASE WHEN restored.backup IS NULL THEN l.lineage END;
$view$, $view$
CREATE OR REPLACE VIEW ql3.dispatches_open WITH (security_barrier) AS
  SELECT o.attempt, o.request_uid, o.item, o.attempt_no, o.action,
         CASE WHEN shown.conflict THEN 'conflict' WHEN o.state = 'unknown' THEN 'unknown'
              WHEN o.observe_at <= statement_timestamp() OR starts_with(o.detail, 'ql3:interrupted') THEN 'overdue'
              WHEN o.permitted THEN 'in flight' ELSE 'claimed' END AS standing,
         o.state, o.writer, o.permitted, o.claimed_at, o.permitted_at, o.observe_at, o.concluded_at,
         statement_timestamp() - o.claimed_at AS age, o.writer_outcome, o.judged_outcome, o.override_outcome,
         shown.conflict, EXISTS (SELECT FROM ql3.dispatch_halted) AS halted, o.detail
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
   -- An acknowledgment ends the conflict. It does not decide an attempt that has no outcome.
   CROSS JOIN LATERAL (
     SELECT o.conflict AND NOT EXISTS (
              SELECT FROM ql3.audit_events AS e
               WHERE e.kind = 'dispatch' AND e.id = o.attempt::text AND e.action = 'acknowledge_conflict'
                 AND e.after = jsonb_build_object('caller', o.writer_outcome, 'probe', o.judged_outcome,
                                                  'operator', o.override_outcome)) AS conflict) AS shown
   WHERE (shown.conflict OR o.state = 'claimed' OR o.state = 'unknown') AND ql3.may_see('dispatch');
$view$);

DROP SCHEMA ql3_update CASCADE;
