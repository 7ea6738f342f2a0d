
-- The views as the second release defines them. Replacing a view keeps its grants and the views that depend on it.
CREATE OR REPLACE VIEW ql3.dispatch_candidates AS
  SELECT d.attempt AS id, d.request_uid AS run_id, d.state AS status, d.claimed_at AS created_at, d.observe_at AS lost_at,
         d.request_uid, d.item, d.action, d.arguments, d.writer,
         d.permit_digest IS NOT NULL OR d.writer_outcome IS NOT NULL AS permitted,
         l.system_identifier IS NOT DISTINCT FROM live.system_identifier AND l.timeline IS NOT DISTINCT FROM live.timeline
           AND l.database IS NOT DISTINCT FROM live.database
           AND l.installation IS NOT DISTINCT FROM live.installation AS own_lineage,
         statement_timestamp() - (d.observe_at - d.observe_after * interval '1 microsecond') AS age
    FROM ql3.dispatches AS d
    JOIN ql3.dispatch_lineage AS l ON l.lineage = d.lineage
   CROSS JOIN ql3.ql3_live_lineage() AS live
   WHERE d.state = 'claimed' AND d.observe_at <= statement_timestamp();

CREATE OR REPLACE VIEW ql3.backlog WITH (security_barrier) AS
  SELECT s.kind, s.attached, k.paused_at IS NOT NULL AS paused, c.state, count(*) FILTER (WHERE c.nth <= 10000) AS targets,
         min(c.lost_at) AS oldest_lost_at,
         CASE WHEN isfinite(min(c.lost_at)) THEN statement_timestamp() - min(c.lost_at) END AS oldest_age,
         min(c.due_at) AS due_since, max(c.failure_count) AS most_failures, bool_or(c.nth > 10000) AS more
    FROM ql3.recovery_sources AS s
    LEFT JOIN ql3.recovery_kinds AS k ON k.kind = s.kind
   CROSS JOIN LATERAL (
     SELECT d.*, row_number() OVER () AS nth FROM (
       SELECT CASE WHEN r.state = 'claimed' AND NOT (r.expires_at > statement_timestamp()
                     AND r.expires_at <= statement_timestamp() + interval '5 min') THEN 'expired' ELSE r.state END AS state,
              r.lost_at, r.due_at, r.failure_count
         FROM ql3.run_recovery_controls AS r
        WHERE r.kind = s.kind AND r.due_at IS NOT NULL ORDER BY r.due_at LIMIT 10001) AS d
     UNION ALL
     SELECT p.*, row_number() OVER () FROM (
       SELECT r.state, r.lost_at, r.due_at, r.failure_count FROM ql3.run_recovery_controls AS r
        WHERE r.kind = s.kind AND r.state = 'manual' LIMIT 10001) AS p) AS c
   WHERE ql3.may_see(s.kind)
   GROUP BY s.kind, s.attached, k.paused_at, c.state;

CREATE OR REPLACE VIEW ql3.claims WITH (security_barrier) AS
  SELECT r.kind, r.id, r.owner, r.version, r.run_id, r.status, r.lost_at, r.claimed_at, r.expires_at,
         r.expires_at - statement_timestamp() AS lease_left, statement_timestamp() - r.claimed_at AS held_for,
         r.failure_count
    FROM ql3.recovery_sources AS s
    JOIN ql3.run_recovery_controls AS r ON r.kind = s.kind AND r.due_at > statement_timestamp() - interval '5 min'
   WHERE r.state = 'claimed' AND ql3.may_see(s.kind);

CREATE OR REPLACE VIEW ql3.parked WITH (security_barrier) AS
  SELECT r.kind, r.id, r.version, r.run_id, r.status, r.lost_at, r.failure_count, r.detail AS reason,
         greatest((SELECT j.judged_at FROM ql3.judgements AS j WHERE j.kind = r.kind AND j.id = r.id
                    ORDER BY j.judgement_id DESC LIMIT 1),
                  (SELECT e.at FROM ql3.audit_events AS e WHERE e.kind = r.kind AND e.id = r.id
                    ORDER BY e.event_id DESC LIMIT 1)) AS parked_at
    FROM ql3.run_recovery_controls AS r WHERE r.state = 'manual' AND ql3.may_see(r.kind);

CREATE OR REPLACE VIEW ql3.failing WITH (security_barrier) AS
  SELECT s.kind, f.id, f.state, f.version, f.owner, f.failure_count, s.max_failures,
         s.max_hold * interval '1 microsecond' AS max_hold, f.next_claim_at, f.detail
    FROM ql3.recovery_sources AS s
   CROSS JOIN LATERAL (
     SELECT d.* FROM (
       SELECT r.id, r.state, r.version, r.owner, r.failure_count, r.next_claim_at, r.detail
         FROM ql3.run_recovery_controls AS r
        WHERE r.kind = s.kind AND r.due_at IS NOT NULL ORDER BY r.due_at LIMIT 10000) AS d
      WHERE d.failure_count > 0 ORDER BY d.failure_count DESC, d.id LIMIT 20) AS f
   WHERE ql3.may_see(s.kind);

CREATE OR REPLACE VIEW ql3.dispatch_halted WITH (security_barrier) AS
  SELECT h.halt, 'by hand'::text AS cause, h.reason, h.actor, h.halted_at AS since
    FROM ql3.dispatch_halts AS h WHERE h.ended_at IS NULL AND ql3.may_see('dispatch')
  UNION ALL
  SELECT NULL, 'promoted or restored', format('rows of system identifier %s, timeline %s, are not covered by a confirmation',
           l.system_identifier, l.timeline), NULL, l.seen_at
    FROM ql3.dispatch_lineage AS l CROSS JOIN ql3.ql3_live_lineage() AS live
   WHERE ql3.may_see('dispatch') AND live.system_identifier IS NOT NULL
     AND (l.system_identifier IS DISTINCT FROM live.system_identifier OR l.timeline IS DISTINCT FROM live.timeline
          OR l.database IS DISTINCT FROM live.database OR l.installation IS DISTINCT FROM live.installation)
     AND coalesce(current_setting('ql3.dispatch_after_promotion', true), 'halt') <> 'allow'
     AND NOT EXISTS (
       SELECT FROM ql3.dispatch_confirmations AS c JOIN ql3.dispatch_lineage AS made ON made.lineage = c.lineage
        WHERE l.lineage = ANY (c.covered)
          AND made.system_identifier IS NOT DISTINCT FROM live.system_identifier
          AND made.timeline IS NOT DISTINCT FROM live.timeline AND made.database IS NOT DISTINCT FROM live.database
          AND made.installation IS NOT DISTINCT FROM live.installation);

CREATE OR REPLACE VIEW ql3.dispatches_open WITH (security_barrier) AS
  SELECT o.attempt, o.request_uid, o.item, o.attempt_no, o.action,
         CASE WHEN o.doubted OR o.rivals THEN 'conflict' WHEN o.state = 'unknown' THEN 'unknown'
              WHEN o.observe_at <= statement_timestamp() THEN 'overdue'
              WHEN o.permitted_at IS NOT NULL THEN 'in flight' ELSE 'claimed' END AS standing,
         o.state, o.writer, o.permitted_at IS NOT NULL AS permitted, o.claimed_at, o.permitted_at, o.observe_at, o.concluded_at,
         statement_timestamp() - o.claimed_at AS age, o.writer_outcome, o.judged_outcome, o.override_outcome,
         o.doubted OR o.rivals AS conflict, EXISTS (SELECT FROM ql3.dispatch_halted) AS halted, o.detail
    FROM (SELECT d.*, d.disagrees AS doubted,
                 EXISTS (SELECT FROM ql3.dispatches AS other WHERE other.request_uid = d.request_uid AND other.item = d.item
                            AND other.state <> 'released' AND other.attempt <> d.attempt)
                 OR (d.attempt_no > 1 AND EXISTS (
                   SELECT FROM ql3.dispatch_tombstones AS t
                    WHERE t.request_digest = sha256(int8send(octet_length(d.request_uid)) || convert_to(d.request_uid, getdatabaseencoding()))
                      AND t.item_digest = sha256(int8send(octet_length(d.request_uid)) || convert_to(d.request_uid, getdatabaseencoding())
                                                 || int8send(octet_length(d.item)) || convert_to(d.item, getdatabaseencoding()))
                      AND t.state <> 'released')) AS rivals
            FROM (SELECT c.* FROM ql3.dispatches AS c WHERE c.state = 'claimed'
                  UNION ALL
                  SELECT c.* FROM ql3.dispatches AS c
                   WHERE (c.state = 'unknown' OR c.disagrees OR (c.attempt_no > 1 AND c.state <> 'released'))
                     AND c.state <> 'claimed') AS d) AS o
   WHERE (o.state IN ('claimed', 'unknown') OR o.doubted OR o.rivals) AND ql3.may_see('dispatch')
  UNION ALL
  SELECT t.attempt, t.request_uid, t.item, t.attempt_no, NULL, 'conflict', t.state, t.writer, t.permitted, t.claimed_at, NULL, NULL,
         t.concluded_at, statement_timestamp() - t.claimed_at, t.writer_outcome, t.judged_outcome, t.override_outcome,
         true, EXISTS (SELECT FROM ql3.dispatch_halted), 'pruned'
    FROM ql3.dispatch_tombstones AS t WHERE t.disagrees AND ql3.may_see('dispatch');

CREATE OR REPLACE VIEW ql3.history WITH (security_barrier) AS
  SELECT j.judgement_id, j.kind, j.id, j.version, j.owner, j.run_id, j.status, j.lost_at, j.disposition, j.verdict, j.note,
         j.evidence, j.result, j.failure_count, j.judged_at, j.times
    FROM ql3.judgements AS j WHERE ql3.may_see(j.kind) ORDER BY j.judgement_id DESC;

CREATE OR REPLACE VIEW ql3.audit WITH (security_barrier) AS
  SELECT e.event_id, e.at, e.actor, e.role_set, e.action, e.kind, e.id, e.reason, e.before, e.after,
         encode(e.digest, 'hex') AS digest,
         e.previous_digest = CASE WHEN e.event_id = 1 THEN decode(repeat('00', 32), 'hex') ELSE coalesce(p.digest, '') END
         AND e.digest = sha256(e.previous_digest || convert_to(jsonb_build_array(e.event_id,
               to_char(e.at AT TIME ZONE 'UTC', 'YYYY-MM-DD HH24:MI:SS.US'), e.actor, e.role_set, e.action, e.kind, e.id,
               e.reason, e.before, e.after)::text, getdatabaseencoding())) AS sound
    FROM ql3.audit_events AS e LEFT JOIN ql3.audit_events AS p ON p.event_id = e.event_id - 1
   WHERE ql3.may_see(e.kind) ORDER BY e.event_id;
