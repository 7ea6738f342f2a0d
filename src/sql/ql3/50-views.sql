
-- This view is read by the library. A probe can determine the outcome of these attempts, but never repeats one.
-- observe_at is observe_after later than the caller's last heartbeat or interruption. A plain unknown sets it to the time
-- of that report, so that a probe can find a success at once.
CREATE VIEW ql3.dispatch_candidates AS
  SELECT d.attempt AS id, d.request_uid AS run_id, d.state AS status, d.claimed_at AS created_at, d.observe_at AS lost_at,
         d.request_uid, d.item, d.action, d.arguments, d.writer,
         d.permit_digest IS NOT NULL OR d.writer_outcome IS NOT NULL AS permitted,
         l.system_identifier IS NOT DISTINCT FROM live.system_identifier AND l.timeline IS NOT DISTINCT FROM live.timeline
           AND l.database IS NOT DISTINCT FROM live.database
           AND l.installation IS NOT DISTINCT FROM live.installation AS own_lineage,
         statement_timestamp() - CASE WHEN d.writer_outcome = 'unknown' AND starts_with(d.detail, 'ql3:interrupted') IS NOT TRUE
                                      THEN d.observe_at
                                      ELSE d.observe_at - d.observe_after * interval '1 microsecond' END AS age
    FROM ql3.dispatches AS d
    JOIN ql3.dispatch_lineage AS l ON l.lineage = d.lineage
   CROSS JOIN ql3.ql3_live_lineage() AS live
   WHERE d.state = 'claimed' AND d.observe_at <= statement_timestamp();
COMMENT ON VIEW ql3.dispatch_candidates IS 'The source of the built-in kind dispatch: overdue attempts.';

-- The other views are for people and monitoring. Each shows the kinds that its reader has a profile for. It is a security
-- barrier, because a reader's own cheap function would otherwise get the other rows first. Where a table can grow without
-- a limit, an index or a stated number of rows bounds the work. No index serves an order that is requested of a barrier,
-- so history and audit have their own. No view has a token or its digest.

CREATE VIEW ql3.sources WITH (security_barrier) AS
  SELECT s.kind, format('%I.%I', s.relation_schema, s.relation_name) AS relation, s.relation_owner AS owner,
         quote_ident(s.transition_schema) || '.' || quote_ident(s.transition_name) AS transition,
         s.max_failures, justify_hours(s.max_hold * interval '1 microsecond') AS max_hold, s.attached_at,
         k.paused_reason AS paused
    FROM ql3.recovery_sources AS s LEFT JOIN ql3.recovery_kinds AS k ON k.kind = s.kind
   WHERE s.attached AND s.kind <> 'dispatch' AND ql3.may_see(s.kind);
COMMENT ON VIEW ql3.sources IS
  'The attached sources, with the arguments of ql3_attach_source. A NULL limit is disabled. paused is the reason for '
  'a pause.';

CREATE VIEW ql3.job_kinds WITH (security_barrier) AS
  SELECT s.kind FROM ql3.recovery_sources AS s WHERE s.attached AND s.kind <> 'dispatch' AND ql3.may_see(s.kind);
COMMENT ON VIEW ql3.job_kinds IS 'The attached kinds of jobs that the caller may see';

CREATE VIEW ql3.job_counts WITH (security_barrier) AS
  SELECT g.kind, s.state,
         CASE WHEN max(g.unreadable) IS NULL THEN coalesce(sum(g.jobs) FILTER (WHERE g.state = s.state), 0)::bigint END AS jobs,
         bool_or(g.capped) AS capped, bool_or(g.supervised) AS supervised,
         min(g.checked_at) FILTER (WHERE g.state = s.state) AS oldest_check
    FROM ql3.ql3_job_groups() AS g
   CROSS JOIN (VALUES ('alive'), ('unchecked'), ('unknown'), ('dead'), ('parked')) AS s (state)
   GROUP BY g.kind, s.state;
COMMENT ON VIEW ql3.job_counts IS 'The number of jobs of each kind in each state; NULL if the source is unreadable';

-- Each job is counted once: a due one by its due time, and a parked one by its own index.
CREATE VIEW ql3.backlog WITH (security_barrier) AS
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
COMMENT ON VIEW ql3.backlog IS
  'Known jobs by kind and state, with the age of the oldest. The state expired means that a claim was abandoned. At '
  'most 10,000 due and 10,000 parked jobs are counted per kind, and more is true beyond that. ql3_observe also lists '
  'jobs that were never claimed.';

-- A renewal leaves the due time at most 5 minutes behind, so that time finds the active claims.
CREATE VIEW ql3.claims WITH (security_barrier) AS
  SELECT r.kind, r.id, r.owner, r.version, r.run_id, r.status, r.lost_at, r.claimed_at, r.expires_at,
         r.expires_at - statement_timestamp() AS lease_left, statement_timestamp() - r.claimed_at AS held_for,
         r.failure_count
    FROM ql3.recovery_sources AS s
    JOIN ql3.run_recovery_controls AS r ON r.kind = s.kind AND r.due_at > statement_timestamp() - interval '5 min'
   WHERE r.state = 'claimed' AND ql3.may_see(s.kind);
COMMENT ON VIEW ql3.claims IS
  'Active claims, and claims that expired within at least the last 2 minutes. ql3.backlog counts older ones as '
  'expired.';

CREATE VIEW ql3.parked WITH (security_barrier) AS
  SELECT r.kind, r.id, r.version, r.run_id, r.status, r.lost_at, r.failure_count, r.detail AS reason,
         greatest((SELECT j.judged_at FROM ql3.judgements AS j WHERE j.kind = r.kind AND j.id = r.id
                    ORDER BY j.judgement_id DESC LIMIT 1),
                  (SELECT e.at FROM ql3.audit_events AS e WHERE e.kind = r.kind AND e.id = r.id
                    ORDER BY e.event_id DESC LIMIT 1)) AS parked_at
    FROM ql3.run_recovery_controls AS r WHERE r.state = 'manual' AND ql3.may_see(r.kind);
COMMENT ON VIEW ql3.parked IS
  'Jobs that are not claimed until ql3_release is called. parked_at is NULL if their history was pruned.';

CREATE VIEW ql3.failing WITH (security_barrier) AS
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
COMMENT ON VIEW ql3.failing IS
  'For each kind, the 20 jobs with the most failures among the 10,000 that are due first, with the limits of their '
  'source.';

CREATE VIEW ql3.history WITH (security_barrier) AS
  SELECT j.judgement_id, j.kind, j.id, j.version, j.owner, j.run_id, j.status, j.lost_at, j.disposition, j.verdict, j.note,
         j.evidence, j.result, j.failure_count, j.judged_at, j.times
    FROM ql3.judgements AS j WHERE ql3.may_see(j.kind) ORDER BY j.judgement_id DESC;
COMMENT ON VIEW ql3.history IS 'How claims ended, newest first. Old rows are pruned.';

CREATE TYPE ql3.claimer AS (owner text COLLATE "C", started_at timestamptz, seen_at timestamptz, lease interval);
COMMENT ON TYPE ql3.claimer IS 'A row of recent_claimers';
CREATE FUNCTION ql3.recent_claimers(kind text, generation bigint) RETURNS SETOF ql3.claimer
  LANGUAGE c STABLE PARALLEL UNSAFE COST 100 ROWS 4 SET search_path = pg_catalog, pg_temp
  AS 'MODULE_PATHNAME', 'ql3_recent_claimers';
COMMENT ON FUNCTION ql3.recent_claimers IS
  'Internal: the latest callers of ql3_claim for a source, from shared memory.';

-- The filter is outside the union, because the planner would push a reader's own conditions into a top-level union.
CREATE VIEW ql3.supervisors WITH (security_barrier) AS
  SELECT u.* FROM (
    SELECT p.kind, p.owner, p.probe, p.started_at, p.seen_at, p.checked_at,
           NOT p.stopped AND p.seen_at > statement_timestamp() - interval '20 s'
                         AND p.seen_at < statement_timestamp() + interval '20 s' AS running
      FROM ql3.supervisor_presence AS p
    UNION ALL
    -- A supervisor does not claim while it probes a batch, which may take as long as its lease.
    SELECT s.kind, c.owner, 'ql3_claim'::text AS probe, c.started_at, c.seen_at, NULL::timestamptz AS checked_at,
           c.seen_at > statement_timestamp() - greatest(c.lease, interval '20 s')
             AND c.seen_at < statement_timestamp() + interval '20 s' AS running
      FROM ql3.recovery_sources AS s, ql3.recent_claimers(s.kind, s.generation) AS c
     WHERE s.attached AND c.seen_at > statement_timestamp() - interval '1 day'
       -- The CLI sends its heartbeats under its owner's name, with a suffix.
       AND NOT EXISTS (SELECT FROM ql3.supervisor_presence AS p
                        WHERE p.kind = s.kind AND starts_with(p.owner || ':', c.owner || ':')
                          AND p.seen_at > c.seen_at - interval '20 s')
  ) AS u WHERE ql3.may_see(u.kind);
COMMENT ON VIEW ql3.supervisors IS
  'The supervisors of the last day, by kind. running is false after a clean stop, or 20 seconds without a heartbeat. '
  'On a primary, it also lists the last four owners that only call ql3_claim. Each counts as running for the length '
  'of its lease, and at least 20 seconds';

CREATE VIEW ql3.workers WITH (security_barrier) AS
  SELECT w.kind, w.worker, w.state, w.reason, w.alive_after, w.alive_before, w.changed_at, w.owner, p.checked_at,
         coalesce(NOT p.stopped AND p.checks_expire_at > statement_timestamp(), false) AS fresh
    FROM ql3.worker_checks AS w
    LEFT JOIN ql3.supervisor_presence AS p ON p.kind = w.kind AND p.owner = w.owner
   WHERE ql3.may_see(w.kind);
COMMENT ON VIEW ql3.workers IS
  'What the built-in probes last found for each worker: alive, dead, unknown, or elsewhere (on a host without a '
  'supervisor). fresh is false once the supervisor has stopped checking. If a name was reused, alive applies only to '
  'jobs that started between alive_after and alive_before, and reason describes the other jobs';

-- A restored backup is one cause, however many earlier lineages it holds.
CREATE VIEW ql3.dispatch_halted WITH (security_barrier) AS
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
COMMENT ON VIEW ql3.dispatch_halted IS
  'Reasons why dispatch is halted: manual halts, and unconfirmed promotions or restores. After a promotion or '
  'restore, no action from before the time since lacks its record. A uid of ql3_new_request passes unless a row has '
  'stops_new_requests. A standby shows only manual halts.';

-- An acknowledgment is the audit event that has the attempt's present outcomes (src/pg/dispatch/acknowledge.cpp).
-- A pruned attempt that stands beside another of its item is found by the digests of src/pg/dispatch/tombstones.cpp.
CREATE VIEW ql3.dispatches_open WITH (security_barrier) AS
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
COMMENT ON VIEW ql3.dispatches_open IS
  'Attempts that are undecided or have an unacknowledged conflict, including pruned ones. standing is claimed, in '
  'flight, overdue, unknown or conflict. halted is true while no new dispatch can start.';

-- While the caller's outcome is unknown, observe_at is the time at which it was stored. If the caller was interrupted, it
-- is observe_after later, and the detail has a mark (src/core/dispatch_result.hpp).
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
  'Every attempt that was not pruned. obstacle is NULL if ql3_dispatch_release can free it. Before check_at, the '
  'external system may still be working on it. never_permitted is false if a promotion or restore may have lost its '
  'permit.';

CREATE VIEW ql3.dispatch_usage WITH (security_barrier) AS
  SELECT EXISTS (SELECT FROM ql3.dispatches) OR EXISTS (SELECT FROM ql3.dispatch_tombstones) AS in_use,
         ARRAY(SELECT d.attempt FROM ql3.dispatches AS d
                WHERE d.permit_digest IS NULL AND d.writer_outcome = 'succeeded' AND d.override_outcome IS NULL
                  AND d.concluded_at <> d.claimed_at AND d.concluded_at > statement_timestamp() - interval '24 hours'
                  AND d.lineage IN (SELECT l.lineage FROM ql3.dispatch_lineage AS l NATURAL JOIN ql3.ql3_live_lineage())
                ORDER BY d.concluded_at DESC LIMIT 1000) AS unpermitted_successes
   WHERE ql3.may_see('dispatch');
COMMENT ON VIEW ql3.dispatch_usage IS
  'Whether any dispatch is recorded, and up to 1,000 attempts that succeeded without a permit in the last 24 hours '
  'and have no override.';

-- An event is sound if its digest is that of its content, and it follows the one before. So an edited, added or removed
-- row shows. src/pg/session/audit.cpp writes the same expression.
CREATE VIEW ql3.audit WITH (security_barrier) AS
  SELECT e.event_id, e.at, e.actor, e.role_set, e.action, e.kind, e.id, e.reason, e.before, e.after,
         encode(e.digest, 'hex') AS digest,
         e.previous_digest = CASE WHEN e.event_id = 1 THEN decode(repeat('00', 32), 'hex') ELSE coalesce(p.digest, '') END
         AND e.digest = sha256(e.previous_digest || convert_to(jsonb_build_array(e.event_id,
               to_char(e.at AT TIME ZONE 'UTC', 'YYYY-MM-DD HH24:MI:SS.US'), e.actor, e.role_set, e.action, e.kind, e.id,
               e.reason, e.before, e.after)::text, getdatabaseencoding())) AS sound
    FROM ql3.audit_events AS e LEFT JOIN ql3.audit_events AS p ON p.event_id = e.event_id - 1
   WHERE ql3.may_see(e.kind) ORDER BY e.event_id;
COMMENT ON VIEW ql3.audit IS
  'Operator actions with actor, time, reason and change. sound is false where the hash chain is broken.';
