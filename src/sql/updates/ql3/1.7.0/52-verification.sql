
-- The rules of ql3_verify, one per branch. Each reads at most 100,000 rows of a table.
CREATE OR REPLACE FUNCTION ql3.broken_promises()
  RETURNS SETOF ql3.broken_promise LANGUAGE sql STABLE PARALLEL UNSAFE COST 10000 ROWS 10
  SET search_path = pg_catalog, pg_temp SET jit = off
  AS $verify$
  WITH
  controls AS MATERIALIZED (SELECT c.* FROM ql3.run_recovery_controls AS c LIMIT 100000),
  judged AS MATERIALIZED (
    SELECT j.judgement_id, j.kind, j.id, j.version, j.verdict, j.result,
           lag(j.version) OVER (PARTITION BY j.kind, j.id ORDER BY j.judgement_id) AS earlier
      FROM (SELECT n.* FROM ql3.judgements AS n ORDER BY n.judgement_id DESC LIMIT 100000) AS j
     WHERE j.result <> 'expired'),  -- a claim that ran out was not judged
  pages AS MATERIALIZED (SELECT p.* FROM ql3.recovery_pages AS p ORDER BY p.claimed_at DESC LIMIT 100000),
  attempts AS MATERIALIZED (
    SELECT d.*, d.request_uid || ' / ' || d.item AS name, d.permit_digest IS NOT NULL AS permitted,
           coalesce(nullif(d.override_outcome, 'unknown'), nullif(d.writer_outcome, 'unknown'),
                    nullif(d.judged_outcome, 'unknown'), d.override_outcome, d.judged_outcome, 'claimed') AS told,
           coalesce(d.writer_outcome IN ('failed', 'unknown'), false) AND d.judged_outcome IS DISTINCT FROM 'succeeded'
             AND d.override_outcome IS DISTINCT FROM 'succeeded' AS releasable  -- by an operator
      FROM ql3.dispatches AS d LIMIT 100000),
  tombstones AS MATERIALIZED (
    SELECT t.*, coalesce(nullif(t.override_outcome, 'unknown'), nullif(t.writer_outcome, 'unknown'),
                         nullif(t.judged_outcome, 'unknown'), 'unknown') AS told,
           coalesce(t.writer_outcome IN ('failed', 'unknown'), false) AND t.judged_outcome IS DISTINCT FROM 'succeeded'
             AND t.override_outcome IS DISTINCT FROM 'succeeded' AS releasable
      FROM ql3.dispatch_tombstones AS t LIMIT 100000),
  -- The attempts that dispatches_open lists if their item has another, unless their present outcomes are acknowledged.
  unacknowledged AS MATERIALIZED (
    SELECT r.attempt
      FROM (SELECT attempt, attempt_no, state, disagrees, writer_outcome, judged_outcome, override_outcome FROM attempts
            UNION ALL
            SELECT attempt, attempt_no, state, disagrees, writer_outcome, judged_outcome, override_outcome FROM tombstones) AS r
     WHERE (r.attempt_no > 1 OR r.disagrees OR r.state IN ('claimed', 'unknown')) AND NOT EXISTS (
             SELECT FROM ql3.audit_events AS e
              WHERE e.kind = 'dispatch' AND e.id = r.attempt::text AND e.action = 'acknowledge_conflict'
                AND e.after = jsonb_build_object('caller', r.writer_outcome, 'probe', r.judged_outcome, 'operator', r.override_outcome)))

  -- Recovery.
  SELECT 'control_state', c.kind, c.id, format('state %s is inconsistent with its owner, token, times or mark', c.state)
    FROM controls AS c
   WHERE (CASE c.state
     WHEN 'claimed' THEN c.owner IS NOT NULL AND octet_length(c.token_digest) = 32 AND c.version > 0 AND c.claimed_at IS NOT NULL
       AND isfinite(c.expires_at) AND c.claim_mark IS NOT NULL AND c.next_claim_at IS NULL AND c.due_at IS NOT NULL
     WHEN 'available' THEN num_nonnulls(c.owner, c.token_digest, c.claimed_at, c.expires_at, c.claim_mark, c.next_claim_at) = 0
       AND c.due_at IS NOT NULL
     WHEN 'manual' THEN num_nonnulls(c.owner, c.token_digest, c.claimed_at, c.expires_at, c.claim_mark, c.next_claim_at, c.due_at) = 0
     WHEN 'retry' THEN num_nonnulls(c.token_digest, c.claimed_at, c.expires_at, c.claim_mark) = 0
       AND isfinite(c.next_claim_at) AND c.due_at IS NOT NULL
     WHEN 'resolved' THEN num_nonnulls(c.owner, c.token_digest, c.claimed_at, c.expires_at, c.claim_mark) = 0
       AND isfinite(c.next_claim_at)
     ELSE false END) IS NOT TRUE
  UNION ALL
  SELECT 'control_expiry', c.kind, c.id, format('claimed at %s, expires at %s', c.claimed_at, c.expires_at)
    FROM controls AS c WHERE c.state = 'claimed' AND c.expires_at <= c.claimed_at
  UNION ALL
  -- A takeover goes by the due time, so it must not lie after the expiry; a wait is over when it is due.
  SELECT 'control_due', c.kind, c.id, format('state %s is due at %s, but ends at %s', c.state, c.due_at, coalesce(c.expires_at, c.next_claim_at))
    FROM controls AS c
   WHERE (c.state = 'claimed' AND c.due_at > c.expires_at) OR (c.state IN ('retry', 'resolved') AND c.due_at > c.next_claim_at)
  UNION ALL
  SELECT 'control_count', c.kind, c.id, format('version %s, failure count %s', c.version, c.failure_count)
    FROM controls AS c WHERE c.version < 0 OR c.failure_count < 0 OR c.failure_count > 1000000
  UNION ALL
  SELECT 'control_twice', c.kind, c.id, format('%s rows', count(*)) FROM controls AS c GROUP BY c.kind, c.id HAVING count(*) > 1
  UNION ALL
  SELECT 'claim_without_page', c.kind, c.id, format('claimed by %s until %s, but no batch of its token lists it', c.owner, c.expires_at)
    FROM controls AS c
   WHERE c.state = 'claimed' AND c.expires_at > clock_timestamp() AND c.expires_at <= clock_timestamp() + interval '5 min'
     AND NOT EXISTS (
       SELECT FROM ql3.recovery_pages AS p
        WHERE p.token_digest = c.token_digest AND p.owner = c.owner
          AND EXISTS (SELECT FROM unnest(p.target_kinds, p.target_ids) AS t(kind, id) WHERE t.kind = c.kind AND t.id = c.id))
  UNION ALL
  SELECT 'page_twice', NULL, NULL, format('%s batches share one token, claimed by %s', count(*), string_agg(DISTINCT p.owner, ', '))
    FROM pages AS p GROUP BY p.token_digest HAVING count(*) > 1
  UNION ALL
  SELECT 'page_size', NULL, NULL, format('a batch of %s requested %s jobs and got %s', p.owner, p.page_size, cardinality(p.target_ids))
    FROM pages AS p WHERE cardinality(p.target_ids) NOT BETWEEN 1 AND p.page_size OR cardinality(p.target_kinds) <> cardinality(p.target_ids)
  UNION ALL
  SELECT 'judged_twice', j.kind, j.id, format('version %s is repeated in history row %s', j.version, j.judgement_id)
    FROM judged AS j WHERE j.version = j.earlier
  UNION ALL
  SELECT 'history_version', j.kind, j.id, format('version %s after %s, in history row %s', j.version, j.earlier, j.judgement_id)
    FROM judged AS j WHERE j.version < j.earlier
  UNION ALL
  SELECT 'version_below_history', j.kind, j.id, format('settled at version %s, but the job is at version %s', max(j.version), c.version)
    FROM judged AS j JOIN ql3.run_recovery_controls AS c ON c.kind = j.kind AND c.id = j.id
   WHERE j.version > c.version GROUP BY j.kind, j.id, c.version
  UNION ALL
  SELECT 'judged_and_claimed', j.kind, j.id, format('version %s was settled but is still claimed', j.version)
    FROM judged AS j JOIN ql3.run_recovery_controls AS c ON c.kind = j.kind AND c.id = j.id
   WHERE j.version = c.version AND c.state = 'claimed'
  UNION ALL
  -- A target that was pruned: the floor of its kind must lie above every version it had.
  SELECT 'version_floor', j.kind, j.id, format('settled at version %s and pruned, but the version floor of the kind is %s', max(j.version), k.version_floor)
    FROM judged AS j LEFT JOIN ql3.recovery_kinds AS k ON k.kind = j.kind
   WHERE j.version > coalesce(k.version_floor, 0)
     AND NOT EXISTS (SELECT FROM ql3.run_recovery_controls AS c WHERE c.kind = j.kind AND c.id = j.id)
   GROUP BY j.kind, j.id, k.version_floor

  -- Dispatch.
  UNION ALL
  SELECT 'dispatch_state', 'dispatch', a.attempt::text, format('%s: state %s, but the outcomes imply %s', a.name, a.state, a.told)
    FROM attempts AS a WHERE a.state <> 'released' AND a.state <> a.told
  UNION ALL
  SELECT 'dispatch_concluded', 'dispatch', a.attempt::text, format('%s: state %s, concluded at %s', a.name, a.state, a.concluded_at)
    FROM attempts AS a WHERE (a.state = 'claimed') = (a.concluded_at IS NOT NULL)
  UNION ALL
  SELECT 'two_unreleased', 'dispatch', min(a.attempt::text), format('%s: %s unreleased attempts exist for the item', a.request_uid || ' / ' || a.item, count(*))
    FROM attempts AS a WHERE a.state <> 'released' GROUP BY a.request_uid, a.item
  HAVING count(*) > 1 AND (max(a.attempt_no) = 1 OR array_agg(a.attempt) && ARRAY(TABLE unacknowledged))
  UNION ALL
  SELECT 'permit_without_claim', 'dispatch', a.attempt::text, format('%s: permitted, but it has no action or no permit time', a.name)
    FROM attempts AS a WHERE a.permitted <> (a.permitted_at IS NOT NULL) OR (a.permitted AND a.action IS NULL)
  UNION ALL
  SELECT 'released_after_permit', 'dispatch', a.attempt::text,
         format('%s: released although it was permitted and its caller reported %s', a.name, coalesce(a.writer_outcome, 'nothing'))
    FROM attempts AS a WHERE a.state = 'released' AND NOT a.releasable AND a.permitted AND a.writer_outcome IS DISTINCT FROM 'not_sent'
  UNION ALL
  SELECT 'released_unsaid', 'dispatch', a.attempt::text, format('%s: released without a not_sent outcome', a.name)
    FROM attempts AS a
   WHERE a.state = 'released' AND NOT a.releasable
     AND a.writer_outcome IS DISTINCT FROM 'not_sent' AND a.judged_outcome IS DISTINCT FROM 'not_sent'
  UNION ALL
  SELECT 'released_unaudited', 'dispatch', r.id, 'released after a failed or unknown outcome, without an audit event'
    FROM (SELECT a.attempt::text FROM attempts AS a WHERE a.state = 'released' AND a.releasable
          UNION SELECT t.attempt::text FROM tombstones AS t WHERE t.state = 'released' AND t.releasable) AS r (id)
   WHERE NOT EXISTS (SELECT FROM ql3.audit_events AS e WHERE e.kind = 'dispatch' AND e.id = r.id AND e.action = 'release_dispatch')
  UNION ALL
  SELECT 'judged_after_permit', 'dispatch', a.attempt::text, format('%s: judged not_sent although it was permitted', a.name)
    FROM attempts AS a WHERE a.judged_outcome = 'not_sent' AND a.permitted
  UNION ALL
  SELECT 'conflict_hidden', 'dispatch', a.attempt::text, format('%s: contradicted is set in state %s, with caller outcome %s', a.name, a.state, a.writer_outcome)
    FROM attempts AS a
   WHERE a.contradicted AND (a.state = 'released' OR coalesce(a.writer_outcome, 'unknown') IN ('unknown', 'not_sent'))
  UNION ALL
  SELECT 'judgement_lost', 'dispatch', a.attempt::text,
         format('%s: concluded %s in history row %s, but the attempt has %s', a.name, j.verdict, j.judgement_id, coalesce(a.judged_outcome, 'nothing'))
    FROM judged AS j JOIN attempts AS a ON a.attempt::text = j.id
   WHERE j.kind = 'dispatch' AND j.result = 'concluded' AND a.judged_outcome IS DISTINCT FROM j.verdict
  UNION ALL
  SELECT 'lineage_missing', 'dispatch', a.attempt::text, format('%s: its lineage is not recorded', a.name)
    FROM attempts AS a WHERE NOT EXISTS (SELECT FROM ql3.dispatch_lineage AS l WHERE l.lineage = a.lineage)
  UNION ALL
  SELECT 'lineage_missing', NULL, f.confirmation::text, 'a confirmation refers to a missing lineage'
    FROM ql3.dispatch_confirmations AS f
   WHERE EXISTS (SELECT FROM unnest(f.covered || f.lineage) AS u(lineage)
                  WHERE NOT EXISTS (SELECT FROM ql3.dispatch_lineage AS l WHERE l.lineage = u.lineage))
  UNION ALL
  SELECT 'tombstone_state', 'dispatch', t.attempt::text, format('tombstone: state %s, but the outcomes imply %s', t.state, t.told)
    FROM tombstones AS t
   WHERE CASE WHEN t.state = 'released' AND t.releasable THEN false
              WHEN t.state = 'released' THEN (t.permitted AND t.writer_outcome IS DISTINCT FROM 'not_sent')
                OR (t.writer_outcome IS DISTINCT FROM 'not_sent' AND t.judged_outcome IS DISTINCT FROM 'not_sent')
              ELSE t.state <> t.told END
  UNION ALL
  SELECT 'tombstone_conflict', 'dispatch', t.attempt::text,
         CASE WHEN t.request_uid IS NULL OR t.item IS NULL THEN 'its outcomes conflict, but its item is not recorded'
              ELSE format('%s / %s: its item does not match its digests', t.request_uid, t.item) END
    FROM tombstones AS t
   WHERE CASE WHEN t.request_uid IS NULL OR t.item IS NULL THEN t.disagrees
              ELSE t.item_digest <> sha256(int8send(octet_length(t.request_uid)) || convert_to(t.request_uid, getdatabaseencoding())
                                           || int8send(octet_length(t.item)) || convert_to(t.item, getdatabaseencoding())) END
  UNION ALL
  SELECT 'tombstone_rival', 'dispatch', a.attempt::text, format('%s: its item also has the pruned attempt %s', a.name, t.attempt_no)
    FROM attempts AS a JOIN tombstones AS t
      ON t.item_digest = sha256(int8send(octet_length(a.request_uid)) || convert_to(a.request_uid, getdatabaseencoding())
                                || int8send(octet_length(a.item)) || convert_to(a.item, getdatabaseencoding()))
   WHERE a.attempt_no > 1 AND a.state <> 'released' AND t.state <> 'released'
     AND ARRAY[a.attempt, CASE WHEN t.disagrees THEN t.attempt END] && ARRAY(TABLE unacknowledged)
  UNION ALL
  SELECT 'tombstone_twice', 'dispatch', min(t.attempt::text), format('%s pruned attempts exist for one item', count(*))
    FROM tombstones AS t WHERE t.state <> 'released' GROUP BY t.request_digest, t.item_digest
  HAVING count(*) > 1 AND (max(t.attempt_no) = 1 OR array_agg(t.attempt) && ARRAY(TABLE unacknowledged))
  UNION ALL
  SELECT 'tombstone_and_attempt', 'dispatch', t.attempt::text, 'pruned, but still present'
    FROM tombstones AS t WHERE EXISTS (SELECT FROM ql3.dispatches AS d WHERE d.attempt = t.attempt)

  -- Operators' acts: edited, added, removed, or cut off before the first.
  UNION ALL
  SELECT 'audit_chain', a.kind, a.id, format('event %s was edited, or the one before it is gone', a.event_id)
    FROM ql3.audit AS a WHERE NOT a.sound AND a.event_id > (SELECT max(e.event_id) - 100000 FROM ql3.audit_events AS e)
  UNION ALL
  SELECT 'later_protocol', NULL, NULL, format('table %s has rows written by a later version of ql3', p.name)
    FROM (SELECT 'run_recovery_controls', max(protocol) FROM controls UNION ALL SELECT 'recovery_pages', max(protocol) FROM pages
          UNION ALL SELECT 'dispatches', max(protocol) FROM attempts
          UNION ALL SELECT 'dispatch_tombstones', max(protocol) FROM tombstones) AS p(name, protocol)
   WHERE p.protocol > 1
  $verify$;
