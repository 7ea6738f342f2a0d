-- The whole schema of ql3 and ql3_ledger, for reading. "make contract" generates it; do not edit or run it.
-- Scripts: 22c3e11924aa19d8

CREATE SCHEMA ql3;

COMMENT ON SCHEMA ql3 IS 'recovery claims and at-most-once dispatch';

CREATE SCHEMA ql3_ledger;

COMMENT ON SCHEMA ql3_ledger IS 'runs, attempts and events of ql3_ledger';

CREATE TYPE ql3.attached_kind AS (
	kind text,
	names_workers boolean
);

COMMENT ON TYPE ql3.attached_kind IS 'A row of ql3_kinds';

CREATE TYPE ql3.broken_promise AS (
	rule text,
	kind text,
	id text,
	detail text
);

COMMENT ON TYPE ql3.broken_promise IS 'a row of ql3_verify';

CREATE TYPE ql3.catalog_line AS (
	object text,
	form text
);

COMMENT ON TYPE ql3.catalog_line IS 'a row of ql3_catalog_form';

CREATE TYPE ql3.claimed_target AS (
	kind text,
	id text,
	run_id text,
	status text,
	created_at timestamp with time zone,
	lost_at timestamp with time zone,
	observed_at timestamp with time zone,
	owner text,
	token uuid,
	version bigint,
	expires_at timestamp with time zone,
	lease_left interval,
	failure_count integer,
	source jsonb
);

COMMENT ON TYPE ql3.claimed_target IS 'a row of ql3_claim';

CREATE TYPE ql3.claimer AS (
	owner text COLLATE pg_catalog."C",
	started_at timestamp with time zone,
	seen_at timestamp with time zone,
	lease interval
);

COMMENT ON TYPE ql3.claimer IS 'A row of recent_claimers';

CREATE TYPE ql3.dispatch_status AS (
	attempt uuid,
	request_uid text,
	item text,
	standing text,
	state text,
	action text,
	arguments text,
	writer text,
	writer_outcome text,
	judged_outcome text,
	override_outcome text,
	detail text,
	claimed_at timestamp with time zone
);

COMMENT ON TYPE ql3.dispatch_status IS 'A row of ql3_find_dispatches';

CREATE TYPE ql3.dispatch_verdict AS (
	verdict text,
	state text,
	claimed_at timestamp with time zone,
	detail text
);

COMMENT ON TYPE ql3.dispatch_verdict IS 'the row of ql3_dispatch_claim';

CREATE TYPE ql3.explanation AS (
	topic text,
	text text,
	command text
);

COMMENT ON TYPE ql3.explanation IS 'a row of ql3_explain';

CREATE TYPE ql3.incident AS (
	run_id text,
	lost_at timestamp with time zone
);

COMMENT ON TYPE ql3.incident IS 'A row of ql3_require_fence: the run of a job that a claim refers to.';

CREATE TYPE ql3.job_detail AS (
	id text,
	details jsonb
);

COMMENT ON TYPE ql3.job_detail IS 'A row of ql3_job_details';

CREATE TYPE ql3.job_group AS (
	kind text,
	state text,
	jobs bigint,
	worker text,
	reason text,
	checked_at timestamp with time zone,
	example_id text,
	supervised boolean,
	paused text,
	unreadable text,
	capped boolean
);

COMMENT ON TYPE ql3.job_group IS 'A row of ql3_job_groups';

CREATE TYPE ql3.job_status AS (
	kind text,
	id text,
	state text,
	worker text,
	reason text,
	checked_at timestamp with time zone,
	run_id text,
	lost_at timestamp with time zone,
	attempt text,
	version bigint,
	needs_force boolean
);

COMMENT ON TYPE ql3.job_status IS 'A row of ql3_jobs';

CREATE TYPE ql3.lineage AS (
	system_identifier text,
	timeline integer,
	database oid,
	installation uuid
);

COMMENT ON TYPE ql3.lineage IS 'Identifies one history of a database.';

CREATE TYPE ql3.observed_control AS (
	state text,
	owner text,
	version bigint,
	expires_at timestamp with time zone,
	next_claim_at timestamp with time zone,
	failure_count integer,
	listed boolean,
	held boolean
);

COMMENT ON TYPE ql3.observed_control IS 'the row of ql3_observe_one';

CREATE TYPE ql3.observed_dispatch AS (
	attempt uuid,
	state text,
	held boolean,
	permitted boolean,
	outcome text,
	writer_outcome text,
	judged_outcome text,
	override_outcome text,
	conflict boolean,
	action text,
	arguments jsonb,
	writer text,
	claimed_at timestamp with time zone,
	permitted_at timestamp with time zone,
	concluded_at timestamp with time zone,
	detail text
);

COMMENT ON TYPE ql3.observed_dispatch IS 'the row of ql3_dispatch_observe';

CREATE TYPE ql3.observed_target AS (
	kind text,
	id text,
	run_id text,
	status text,
	created_at timestamp with time zone,
	lost_at timestamp with time zone,
	observed_at timestamp with time zone,
	state text,
	owner text,
	version bigint,
	expires_at timestamp with time zone,
	next_claim_at timestamp with time zone,
	failure_count integer,
	source jsonb,
	claimable boolean,
	has_more boolean,
	detail text
);

COMMENT ON TYPE ql3.observed_target IS 'a row of ql3_observe';

CREATE TYPE ql3.overdue_check AS (
	kind text COLLATE pg_catalog."C",
	host text COLLATE pg_catalog."C",
	jobs bigint,
	due_since timestamp with time zone
);

COMMENT ON TYPE ql3.overdue_check IS 'A row of ql3_overdue_checks';

CREATE TYPE ql3.readiness AS (
	check_name text,
	level text,
	ok boolean,
	needed_for text,
	detail text,
	remedy text
);

COMMENT ON TYPE ql3.readiness IS 'a row of ql3_ready';

CREATE TYPE ql3.recovery_time AS (
	jobs bigint,
	median_seconds double precision,
	max_seconds double precision
);

COMMENT ON TYPE ql3.recovery_time IS 'A row of ql3_recovery_times';

CREATE TYPE ql3.sighting AS (
	name text,
	place text,
	facts text
);

COMMENT ON TYPE ql3.sighting IS 'A row of ql3_sightings';

CREATE TYPE ql3.supervisor_place AS (
	place text
);

COMMENT ON TYPE ql3.supervisor_place IS 'A row of ql3_heartbeat';

CREATE TYPE ql3.surveyed_job AS (
	worker text,
	id text,
	lost_at timestamp with time zone,
	started_at timestamp with time zone,
	claim text
);

COMMENT ON TYPE ql3.surveyed_job IS 'A row of ql3_survey_jobs';

CREATE TYPE ql3.surveyed_worker AS (
	worker text,
	jobs bigint,
	first_started_at timestamp with time zone,
	last_started_at timestamp with time zone,
	next_lost_at timestamp with time zone,
	next_id text
);

COMMENT ON TYPE ql3.surveyed_worker IS 'A row of ql3_survey';

CREATE TYPE ql3.target_result AS (
	ordinal integer,
	kind text,
	id text,
	result text
);

COMMENT ON TYPE ql3.target_result IS 'The result for one input position of a batch function.';

CREATE TYPE ql3.worker_last_alive AS (
	worker text,
	alive_at timestamp with time zone
);

COMMENT ON TYPE ql3.worker_last_alive IS 'A row of ql3_last_alive';

CREATE FUNCTION ql3.broken_promises() RETURNS SETOF ql3.broken_promise
    LANGUAGE sql STABLE COST 10000 ROWS 10
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET jit TO 'off'
    AS $$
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
  -- A retry that names a supervisor is due when its reservation ends, which can be any time later.
  SELECT 'control_due', c.kind, c.id, format('state %s is due at %s, but ends at %s', c.state, c.due_at, coalesce(c.expires_at, c.next_claim_at))
    FROM controls AS c
   WHERE (c.state = 'claimed' AND c.due_at > c.expires_at)
      OR (c.state IN ('retry', 'resolved') AND c.owner IS NULL AND c.due_at > c.next_claim_at)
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
  $$;

COMMENT ON FUNCTION ql3.broken_promises() IS 'Internal: the rules of ql3_verify, for all kinds.';

CREATE FUNCTION ql3.convert_restored_attempt() RETURNS trigger
    LANGUAGE plpgsql
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
BEGIN
  NEW.state := 'claimed';
  NEW.observe_at := least(NEW.observe_at, NEW.concluded_at);
  NEW.concluded_at := NULL;
  RETURN NEW;
END $$;

COMMENT ON FUNCTION ql3.convert_restored_attempt() IS 'Trigger: converts an attempt with an unknown outcome from a dump of the first release.';

CREATE FUNCTION ql3.grant_restored_profile() RETURNS trigger
    LANGUAGE plpgsql
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
  needed record;
BEGIN
  FOR needed IN SELECT * FROM ql3.profile_rights() AS p WHERE p.profile = NEW.profile LOOP
    EXECUTE format('GRANT %s ON %s TO %I', needed.privilege, needed.object, NEW.role_name);
  END LOOP;
  RETURN NULL;
END $$;

COMMENT ON FUNCTION ql3.grant_restored_profile() IS 'Trigger: grants the current privileges of a restored profile.';

CREATE FUNCTION ql3.keep_to_owner(schema name) RETURNS void
    LANGUAGE c
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS '$libdir/ql3', 'ql3_keep_to_owner';

COMMENT ON FUNCTION ql3.keep_to_owner(schema name) IS 'Internal: revokes all privileges in a schema except the owner''s. For installation scripts.';

CREATE FUNCTION ql3.may_see(kind text) RETURNS boolean
    LANGUAGE c STABLE PARALLEL SAFE
    AS '$libdir/ql3', 'ql3_may_see';

COMMENT ON FUNCTION ql3.may_see(kind text) IS 'Returns whether the caller has a profile for the kind, or for all kinds if kind is NULL.';

CREATE FUNCTION ql3.permit_support(internal) RETURNS internal
    LANGUAGE c STRICT
    AS '$libdir/ql3', 'ql3_load';

COMMENT ON FUNCTION ql3.permit_support(internal) IS 'Internal: loads the library when a permit is planned.';

CREATE FUNCTION ql3.profile_rights(OUT profile text, OUT privilege text, OUT object text, OUT id oid) RETURNS SETOF record
    LANGUAGE sql STABLE COST 1000 ROWS 100
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
  SELECT p, 'USAGE', 'SCHEMA ql3', 'ql3'::regnamespace::oid FROM unnest('{runtime,observer,operator,backup}'::text[]) AS p
  UNION ALL
  SELECT may.profile, 'EXECUTE', 'FUNCTION ' || f.oid::regprocedure, f.oid
    FROM (VALUES
      ('runtime', '{ql3_claim,ql3_renew,ql3_renew_page,ql3_settle,ql3_settle_page,ql3_give_back,ql3_conclude,
                    ql3_conclude_page,ql3_require_fence,ql3_observe,ql3_observe_one,ql3_dispatch_claim,ql3_dispatch_permit,
                    ql3_dispatch_extend,ql3_dispatch_settle,ql3_dispatch_reassert,ql3_dispatch_observe,
                    ql3_kinds,ql3_survey,ql3_survey_jobs,ql3_claim_jobs,ql3_heartbeat,ql3_report_workers,ql3_sightings,
                    ql3_record_sightings,ql3_last_alive,ql3_stop_overdue,
                    ql3_test_reset,ql3_test_advance,ql3_test_lose_outcome}'::name[]),
      ('observer', '{ql3_observe,ql3_observe_one,ql3_dispatch_observe,ql3_live_lineage,ql3_live_backup,ql3_horizon,
                     ql3_survey,ql3_survey_jobs}'),
      ('operator', '{ql3_dispatch_override,ql3_dispatch_record,ql3_confirm_promotion,ql3_halt_dispatch,
                     ql3_unhalt_dispatch,ql3_attach_source,ql3_detach_source,ql3_run_as_owner,ql3_pause,ql3_resume,ql3_import,ql3_prune,
                     ql3_stop_worker,ql3_stop_progress,ql3_start_postponed,ql3_dispatch_release,ql3_dispatch_acknowledge,
                     ql3_forget,ql3_requeue,ql3_release,ql3_park,ql3_release_page,ql3_live_lineage,ql3_live_backup,
                     ql3_horizon}')) AS may(profile, functions)
    JOIN pg_proc AS f ON f.pronamespace = 'ql3'::regnamespace
                     AND f.proname = ANY (may.functions || '{ql3_explain,ql3_ready,ql3_verify,may_see,recent_claimers,
                                                            ql3_jobs,ql3_job_groups,ql3_job_details,ql3_find_dispatches,
                                                            ql3_recovery_times,ql3_overdue_checks}'::name[])
  UNION ALL
  SELECT p, 'SELECT', 'TABLE ' || c.oid::regclass, c.oid
    FROM unnest('{observer,operator,backup}'::text[]) AS p
    JOIN pg_class AS c ON c.relnamespace = 'ql3'::regnamespace
                      AND CASE p WHEN 'backup' THEN c.oid = ANY ((SELECT extconfig FROM pg_extension WHERE extname = 'ql3')::oid[])
                                                    OR (c.relkind, c.relpersistence) = ('r', 'p')
                                 ELSE c.relkind = 'v' AND 'security_barrier=true' = ANY (c.reloptions) END
  $$;

COMMENT ON FUNCTION ql3.profile_rights(OUT profile text, OUT privilege text, OUT object text, OUT id oid) IS 'Lists the privileges that ql3_grant gives with each profile.';

CREATE FUNCTION ql3.ql3_attach_source(kind text, relation regclass, transition regprocedure DEFAULT NULL::regprocedure, max_failures integer DEFAULT NULL::integer, max_hold interval DEFAULT '01:00:00'::interval, allow_slow boolean DEFAULT false) RETURNS void
    LANGUAGE c
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS '$libdir/ql3', 'ql3_attach_source';

COMMENT ON FUNCTION ql3.ql3_attach_source(kind text, relation regclass, transition regprocedure, max_failures integer, max_hold interval, allow_slow boolean) IS 'Registers a view or table as the source of a kind. The caller must own the relation and the transition. A job is parked after max_failures failures. max_hold limits how long one claim can be renewed. NULL disables either limit. allow_slow accepts a relation without an index on lost_at, which every claim then reads in full. To change a source, detach it and attach it again in one transaction.';

CREATE FUNCTION ql3.ql3_catalog_form(extension text DEFAULT 'ql3'::text) RETURNS SETOF ql3.catalog_line
    LANGUAGE c STABLE COST 10000 ROWS 400
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS '$libdir/ql3', 'ql3_catalog_form';

COMMENT ON FUNCTION ql3.ql3_catalog_form(extension text) IS 'Describes the catalog of ql3 or ql3_ledger in a form that is the same on every PostgreSQL version. Only the extension''s owner can call it.';

CREATE FUNCTION ql3.ql3_claim(owner text, page_size integer DEFAULT 16, lease interval DEFAULT '00:00:30'::interval, token uuid DEFAULT NULL::uuid, kinds text[] DEFAULT NULL::text[]) RETURNS SETOF ql3.claimed_target
    LANGUAGE c COST 1000 ROWS 16
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS '$libdir/ql3', 'ql3_claim';

COMMENT ON FUNCTION ql3.ql3_claim(owner text, page_size integer, lease interval, token uuid, kinds text[]) IS 'Claims up to page_size jobs for the duration of the lease. New jobs are taken in the order of lost_at, and jobs that are due again in the order of their due times. Both share each batch. If kinds is NULL, it covers every kind granted to the caller. Pass a token to make the call safe to repeat: a repeat returns the claims still held and takes no new ones. An empty result means that nothing is claimable now. A claim that found nothing leaves its token unused, so its repeat can claim jobs. An unreadable source raises a WARNING.';

CREATE FUNCTION ql3.ql3_claim_jobs(owner text, page_size integer, lease interval, token uuid, kinds text[], surveyed_kinds text[], job_kinds text[], ids text[], lost_ats timestamp with time zone[], urgent integer DEFAULT 0) RETURNS SETOF ql3.claimed_target
    LANGUAGE c COST 1000 ROWS 16
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS '$libdir/ql3', 'ql3_claim_jobs';

COMMENT ON FUNCTION ql3.ql3_claim_jobs(owner text, page_size integer, lease interval, token uuid, kinds text[], surveyed_kinds text[], job_kinds text[], ids text[], lost_ats timestamp with time zone[], urgent integer) IS 'Like ql3_claim, but takes the named jobs first, and of surveyed_kinds only those and jobs that are due again. The first "urgent" named jobs have new evidence: they do not wait for a retry whose note begins with running or unknown. Pass NULL for no surveyed kinds or no named jobs';

CREATE FUNCTION ql3.ql3_conclude(kind text, id text, owner text, token uuid, version bigint, verdict text, evidence jsonb DEFAULT NULL::jsonb) RETURNS text
    LANGUAGE c COST 1000
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS '$libdir/ql3', 'ql3_conclude';

COMMENT ON FUNCTION ql3.ql3_conclude(kind text, id text, owner text, token uuid, version bigint, verdict text, evidence jsonb) IS 'Calls the source''s transition for the claimed incident and ends the claim, in one transaction. Returns concluded, fenced, or stale if the incident has ended or the transition declined. For a dispatch, every verdict but succeeded is also stale before its check_at, or if ql3 dispatch left its program running. If the transition raises an error, nothing changes.';

CREATE FUNCTION ql3.ql3_conclude_page(owner text, token uuid, kinds text[], ids text[], versions bigint[], verdicts text[], evidences jsonb[] DEFAULT NULL::jsonb[]) RETURNS SETOF ql3.target_result
    LANGUAGE c COST 10000 ROWS 16
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS '$libdir/ql3', 'ql3_conclude_page';

COMMENT ON FUNCTION ql3.ql3_conclude_page(owner text, token uuid, kinds text[], ids text[], versions bigint[], verdicts text[], evidences jsonb[]) IS 'Concludes several claims of one batch independently, in one commit. Returns concluded, stale, fenced or failed (the transition raised an error and will be retried) for each. With later, paused, blind (unreadable source) or no_transition, nothing changed and the claim is still held. Repeat the call for the jobs that returned later.';

CREATE FUNCTION ql3.ql3_confirm_promotion(system_identifier text, timeline integer, method text, reason text) RETURNS text
    LANGUAGE c
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS '$libdir/ql3', 'ql3_confirm_promotion';

COMMENT ON FUNCTION ql3.ql3_confirm_promotion(system_identifier text, timeline integer, method text, reason text) IS 'Ends the halt that follows a promotion or restore. The method is synchronous (no commit was lost) or drained (all earlier callers have stopped and their actions are recorded). Returns confirmed or stale.';

CREATE FUNCTION ql3.ql3_detach_source(kind text) RETURNS void
    LANGUAGE c
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS '$libdir/ql3', 'ql3_detach_source';

COMMENT ON FUNCTION ql3.ql3_detach_source(kind text) IS 'Unregisters a source. The state of its jobs is kept, so attaching it again never reuses a version.';

CREATE FUNCTION ql3.ql3_dispatch_acknowledge(attempt uuid, reason text) RETURNS text
    LANGUAGE c
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS '$libdir/ql3', 'ql3_dispatch_acknowledge';

COMMENT ON FUNCTION ql3.ql3_dispatch_acknowledge(attempt uuid, reason text) IS 'Removes the conflicts of an attempt''s item from dispatches_open until another outcome is stored. The item stays closed. Returns acknowledged, or stale if the attempt has no conflict.';

CREATE FUNCTION ql3.ql3_dispatch_claim(request_uid text, item text, action text, arguments jsonb, writer text, token uuid, observe_after interval DEFAULT '00:05:00'::interval) RETURNS SETOF ql3.dispatch_verdict
    LANGUAGE c COST 100 ROWS 1
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS '$libdir/ql3', 'ql3_dispatch_claim';

COMMENT ON FUNCTION ql3.ql3_dispatch_claim(request_uid text, item text, action text, arguments jsonb, writer text, token uuid, observe_after interval) IS 'Durably records the intent to perform an action. The verdict is recorded (request the permit next), identity_conflict (the item has another action or other arguments; detail includes its stored outcome), concluded (it has an outcome), unknown (it may have run), foreign (another caller has it), released (use a new token) or halted.';

CREATE FUNCTION ql3.ql3_dispatch_extend(request_uid text, item text, writer text, token uuid, observe_after interval) RETURNS text
    LANGUAGE c COST 100
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS '$libdir/ql3', 'ql3_dispatch_extend';

COMMENT ON FUNCTION ql3.ql3_dispatch_extend(request_uid text, item text, writer text, token uuid, observe_after interval) IS 'Reports that the action is still running. Returns extended, foreign, concluded or absent.';

CREATE FUNCTION ql3.ql3_dispatch_observe(request_uid text, item text, token uuid DEFAULT NULL::uuid) RETURNS SETOF ql3.observed_dispatch
    LANGUAGE c COST 100 ROWS 1
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS '$libdir/ql3', 'ql3_dispatch_observe';

COMMENT ON FUNCTION ql3.ql3_dispatch_observe(request_uid text, item text, token uuid) IS 'Returns the state of an item, or of the attempt with the given token.';

CREATE FUNCTION ql3.ql3_dispatch_override(attempt uuid, expected_state text, outcome text, reason text) RETURNS text
    LANGUAGE c
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS '$libdir/ql3', 'ql3_dispatch_override';

COMMENT ON FUNCTION ql3.ql3_dispatch_override(attempt uuid, expected_state text, outcome text, reason text) IS 'Stores an operator''s outcome for an attempt that is in expected_state. Returns recorded or stale. It never allows the action to run again.';

CREATE FUNCTION ql3.ql3_dispatch_permit(request_uid text, item text, writer text, token uuid, permit uuid) RETURNS boolean
    LANGUAGE c COST 100 SUPPORT ql3.permit_support
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS '$libdir/ql3', 'ql3_dispatch_permit';

COMMENT ON FUNCTION ql3.ql3_dispatch_permit(request_uid text, item text, writer text, token uuid, permit uuid) IS 'Returns true at most once per attempt, and only then may the caller act. It must be a separate statement in autocommit mode. After error 55P03, repeat it with the same permit ID. If the response is lost, do not act, and settle as not_sent with that ID.';

CREATE FUNCTION ql3.ql3_dispatch_reassert(request_uid text, item text, action text, arguments jsonb, writer text, token uuid, outcome text) RETURNS text
    LANGUAGE c COST 100
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS '$libdir/ql3', 'ql3_dispatch_reassert';

COMMENT ON FUNCTION ql3.ql3_dispatch_reassert(request_uid text, item text, action text, arguments jsonb, writer text, token uuid, outcome text) IS 'Stores the outcome of an action whose attempt was lost, for example in a failover. Returns recorded, foreign or concluded.';

CREATE FUNCTION ql3.ql3_dispatch_record(request_uid text, item text, action text, arguments jsonb, outcome text, reason text) RETURNS text
    LANGUAGE c
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS '$libdir/ql3', 'ql3_dispatch_record';

COMMENT ON FUNCTION ql3.ql3_dispatch_record(request_uid text, item text, action text, arguments jsonb, outcome text, reason text) IS 'Records an action that was found in the external system but has no attempt. Returns recorded, or concluded if the item has one. After a promotion or restore, or during a manual halt, a success also replaces a failed or not_sent attempt that its caller reported. The item stays closed, as succeeded.';

CREATE FUNCTION ql3.ql3_dispatch_release(attempt uuid, reason text) RETURNS text
    LANGUAGE c
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS '$libdir/ql3', 'ql3_dispatch_release';

COMMENT ON FUNCTION ql3.ql3_dispatch_release(attempt uuid, reason text) IS 'Asserts that an attempt had no effect, and makes its item sendable again. A false assertion repeats the action. Returns released, or why not: succeeded, conflict, silent (its caller''s outcome does not allow it), interrupted (its action may still be running) or stale (no such attempt).';

CREATE FUNCTION ql3.ql3_dispatch_settle(request_uid text, item text, writer text, token uuid, outcome text, detail text DEFAULT NULL::text, permit uuid DEFAULT NULL::uuid) RETURNS text
    LANGUAGE c COST 100
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS '$libdir/ql3', 'ql3_dispatch_settle';

COMMENT ON FUNCTION ql3.ql3_dispatch_settle(request_uid text, item text, writer text, token uuid, outcome text, detail text, permit uuid) IS 'Stores the caller''s outcome, however late: succeeded, failed, unknown (for observe_after, a probe can record only a success), interrupted (unknown, but probes and releases wait for observe_after) or not_sent (after a permit, only with its ID). Returns recorded, foreign, concluded or absent.';

CREATE FUNCTION ql3.ql3_explain(kind text, id text) RETURNS SETOF ql3.explanation
    LANGUAGE c STABLE COST 1000 ROWS 10
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS '$libdir/ql3', 'ql3_explain';

COMMENT ON FUNCTION ql3.ql3_explain(kind text, id text) IS 'Explains the state of a job or dispatch and lists the commands that change it. Works on a standby.';

CREATE FUNCTION ql3.ql3_find_dispatches(search text) RETURNS SETOF ql3.dispatch_status
    LANGUAGE c COST 1000 ROWS 4
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS '$libdir/ql3', 'ql3_find_dispatches';

COMMENT ON FUNCTION ql3.ql3_find_dispatches(search text) IS 'Returns up to 100 dispatch attempts with this UUID or request uid, undecided ones first. arguments is NULL without the observer or runtime profile';

CREATE FUNCTION ql3.ql3_forget(request_uid text, reason text) RETURNS bigint
    LANGUAGE c
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS '$libdir/ql3', 'ql3_forget';

COMMENT ON FUNCTION ql3.ql3_forget(request_uid text, reason text) IS 'Deletes the tombstones of a request, so that its items can be dispatched again. Repeat the call until it returns 0.';

CREATE FUNCTION ql3.ql3_give_back(owner text, token uuid, kinds text[], ids text[], versions bigint[]) RETURNS SETOF ql3.target_result
    LANGUAGE c COST 1000 ROWS 16
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS '$libdir/ql3', 'ql3_give_back';

COMMENT ON FUNCTION ql3.ql3_give_back(owner text, token uuid, kinds text[], ids text[], versions bigint[]) IS 'Releases claims on jobs that were not checked. They are claimable at once, and no failure is counted. Returns released or fenced for each.';

CREATE FUNCTION ql3.ql3_grant(role regrole, profile text, kinds text[] DEFAULT NULL::text[]) RETURNS void
    LANGUAGE c
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS '$libdir/ql3', 'ql3_grant';

COMMENT ON FUNCTION ql3.ql3_grant(role regrole, profile text, kinds text[]) IS 'Grants the runtime, observer, operator or backup profile for the given kinds, or for all kinds if kinds is NULL. Only the extension''s owner can call it.';

CREATE FUNCTION ql3.ql3_halt_dispatch(reason text) RETURNS uuid
    LANGUAGE c
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS '$libdir/ql3', 'ql3_halt_dispatch';

COMMENT ON FUNCTION ql3.ql3_halt_dispatch(reason text) IS 'Stops all new permits, regardless of open transactions. Returns the ID to pass to ql3_unhalt_dispatch.';

CREATE FUNCTION ql3.ql3_heartbeat(owner text, kind text, probe text, place text DEFAULT NULL::text, stopped boolean DEFAULT false) RETURNS SETOF ql3.supervisor_place
    LANGUAGE c COST 100 ROWS 4
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS '$libdir/ql3', 'ql3_heartbeat';

COMMENT ON FUNCTION ql3.ql3_heartbeat(owner text, kind text, probe text, place text, stopped boolean) IS 'Records that a supervisor runs; call it every 5 seconds. If place is given, returns the places of all supervisors of the kind that may still be running';

CREATE FUNCTION ql3.ql3_horizon() RETURNS TABLE(holder text, name text, role text, since timestamp with time zone, age interval, transactions bigint)
    LANGUAGE sql STABLE SECURITY DEFINER ROWS 10 PARALLEL RESTRICTED
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
  SELECT h.holder, h.name, h.role, h.since, clock_timestamp() - h.since, h.transactions::bigint FROM (
    SELECT CASE a.backend_type WHEN 'walsender' THEN 'standby' ELSE 'session' END AS holder,
           format('pid %s, %s', a.pid, coalesce(nullif(a.application_name, ''), a.backend_type)) AS name,
           a.usename::text AS role, a.xact_start AS since,
           greatest(age(a.backend_xmin), age(a.backend_xid)) AS transactions
      FROM pg_stat_activity AS a
     WHERE (a.backend_xmin IS NOT NULL OR a.backend_xid IS NOT NULL) AND a.pid <> pg_backend_pid()
       AND (a.datname = current_database() OR a.backend_type = 'walsender')
    UNION ALL
    SELECT 'prepared transaction', x.gid, x.owner::text, x.prepared, age(x.transaction)
      FROM pg_prepared_xacts AS x WHERE x.database = current_database()
    UNION ALL
    SELECT 'replication slot', s.slot_name::text, NULL, NULL, age(s.xmin)
      FROM pg_replication_slots AS s WHERE s.xmin IS NOT NULL) AS h
  ORDER BY h.transactions DESC, h.since LIMIT 20 $$;

COMMENT ON FUNCTION ql3.ql3_horizon() IS 'Lists the sessions, prepared transactions and replication slots that keep VACUUM from removing dead rows, oldest first.';

CREATE FUNCTION ql3.ql3_import(kind text, ids text[], states text[], failure_counts integer[], reason text) RETURNS SETOF ql3.target_result
    LANGUAGE c COST 1000 ROWS 16
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS '$libdir/ql3', 'ql3_import';

COMMENT ON FUNCTION ql3.ql3_import(kind text, ids text[], states text[], failure_counts integer[], reason text) IS 'Imports the recovery state of jobs from another system. The states are available, retry, manual, claimed and resolved. Returns imported, known (nothing changed) or not_listed for each job, in input order.';

CREATE FUNCTION ql3.ql3_job_details(kind text, ids text[], lost_ats timestamp with time zone[] DEFAULT NULL::timestamp with time zone[]) RETURNS SETOF ql3.job_detail
    LANGUAGE c COST 1000 ROWS 100
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS '$libdir/ql3', 'ql3_job_details';

COMMENT ON FUNCTION ql3.ql3_job_details(kind text, ids text[], lost_ats timestamp with time zone[]) IS 'Returns the source''s columns job_kind, task_name, queue, incarnation_host and ql3_advice for up to 128 listed jobs. With lost_ats from ql3_jobs, it skips jobs that have restarted, and needs no index on id. Writes nothing';

CREATE FUNCTION ql3.ql3_job_groups(kind text DEFAULT NULL::text) RETURNS SETOF ql3.job_group
    LANGUAGE c COST 10000 ROWS 100
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS '$libdir/ql3', 'ql3_job_groups';

COMMENT ON FUNCTION ql3.ql3_job_groups(kind text) IS 'Counts the oldest 250,000 jobs of each kind by state, worker and reason; a group can span several rows. The last row of a kind has no state and fills the columns from supervised on. Its reason describes an invalid row of the source, if there is one. Writes nothing';

CREATE FUNCTION ql3.ql3_jobs(kind text, id text DEFAULT NULL::text, state text DEFAULT NULL::text, search text DEFAULT NULL::text, max_rows integer DEFAULT NULL::integer, skip_rows integer DEFAULT 0) RETURNS SETOF ql3.job_status
    LANGUAGE c COST 10000 ROWS 100
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS '$libdir/ql3', 'ql3_jobs';

COMMENT ON FUNCTION ql3.ql3_jobs(kind text, id text, state text, search text, max_rows integer, skip_rows integer) IS 'Lists the jobs of a source, oldest first, each as alive, unchecked, unknown, dead or parked. search matches part of the id, worker or reason. Pass attempt to ql3_requeue, and version to ql3_park or ql3_release. Writes nothing';

CREATE FUNCTION ql3.ql3_keep_own_rows() RETURNS trigger
    LANGUAGE c
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS '$libdir/ql3', 'ql3_keep_own_rows';

COMMENT ON FUNCTION ql3.ql3_keep_own_rows() IS 'Trigger: ignores replicated changes to rows that are specific to one server.';

CREATE FUNCTION ql3.ql3_kinds() RETURNS SETOF ql3.attached_kind
    LANGUAGE c COST 100 ROWS 4
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS '$libdir/ql3', 'ql3_kinds';

COMMENT ON FUNCTION ql3.ql3_kinds() IS 'The attached kinds that the caller may claim. names_workers is true for a preset, and for a source that has the column worker_name or incarnation_state';

CREATE FUNCTION ql3.ql3_last_alive(kind text) RETURNS SETOF ql3.worker_last_alive
    LANGUAGE c COST 1000 ROWS 100
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS '$libdir/ql3', 'ql3_last_alive';

COMMENT ON FUNCTION ql3.ql3_last_alive(kind text) IS 'For each row of ql3.workers, the last check if it found the worker alive, and otherwise when the result changed. A starting supervisor reads this, so that the time to recovery includes its own downtime';

CREATE FUNCTION ql3.ql3_live_backup() RETURNS TABLE(backup text, needs_confirmation boolean)
    LANGUAGE c STABLE ROWS 1 PARALLEL RESTRICTED
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS '$libdir/ql3', 'ql3_live_backup';

COMMENT ON FUNCTION ql3.ql3_live_backup() IS 'Names the base backup from which this server was last started, by its start time and WAL location. needs_confirmation is true after a restore that kept the timeline, until it is confirmed. Returns no row on a standby, or without the file backup_label.old.';

CREATE FUNCTION ql3.ql3_live_lineage() RETURNS ql3.lineage
    LANGUAGE c STABLE PARALLEL RESTRICTED
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS '$libdir/ql3', 'ql3_live_lineage';

COMMENT ON FUNCTION ql3.ql3_live_lineage() IS 'Identifies the database history that this server is writing. Returns NULL on a standby.';

CREATE FUNCTION ql3.ql3_observe(page_size integer DEFAULT 16, kinds text[] DEFAULT NULL::text[]) RETURNS SETOF ql3.observed_target
    LANGUAGE c COST 1000 ROWS 16
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS '$libdir/ql3', 'ql3_observe';

COMMENT ON FUNCTION ql3.ql3_observe(page_size integer, kinds text[]) IS 'Lists the jobs in the sources, oldest first, and whether each is claimable. The state blind marks an unreadable source, or one with an invalid row. It is read-only and works on a standby. On a primary, an empty result means that no source lists a job.';

CREATE FUNCTION ql3.ql3_observe_one(kind text, id text, token uuid DEFAULT NULL::uuid) RETURNS SETOF ql3.observed_control
    LANGUAGE c COST 100 ROWS 1
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS '$libdir/ql3', 'ql3_observe_one';

COMMENT ON FUNCTION ql3.ql3_observe_one(kind text, id text, token uuid) IS 'Returns the state of one job. After a lost response, held shows whether the token holds the claim.';

CREATE FUNCTION ql3.ql3_overdue_checks() RETURNS SETOF ql3.overdue_check
    LANGUAGE c COST 10000 ROWS 10
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS '$libdir/ql3', 'ql3_overdue_checks';

COMMENT ON FUNCTION ql3.ql3_overdue_checks() IS 'Counts the jobs whose next check has been due for five minutes, by kind and preferred supervisor. host is NULL for jobs that name none. Jobs that were never claimed, paused kinds and dispatches are left out.';

CREATE FUNCTION ql3.ql3_park(kind text, id text, version bigint, reason text) RETURNS text
    LANGUAGE c
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS '$libdir/ql3', 'ql3_park';

COMMENT ON FUNCTION ql3.ql3_park(kind text, id text, version bigint, reason text) IS 'Excludes a job from claims until it is released. The holder of an active claim is fenced. Returns parked or stale.';

CREATE FUNCTION ql3.ql3_pause(kind text, reason text) RETURNS text
    LANGUAGE c
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS '$libdir/ql3', 'ql3_pause';

COMMENT ON FUNCTION ql3.ql3_pause(kind text, reason text) IS 'Stops claims and conclusions for a kind, or for all attached kinds if kind is NULL. Returns paused or unchanged.';

CREATE FUNCTION ql3.ql3_prune(older_than interval, batch integer DEFAULT 1000) RETURNS bigint
    LANGUAGE c COST 1000
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS '$libdir/ql3', 'ql3_prune';

COMMENT ON FUNCTION ql3.ql3_prune(older_than interval, batch integer) IS 'Deletes up to batch rows that ended more than older_than ago. A decided dispatch leaves a tombstone. Repeat the call until it returns 0.';

CREATE FUNCTION ql3.ql3_ready() RETURNS SETOF ql3.readiness
    LANGUAGE c STABLE COST 10000 ROWS 40
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS '$libdir/ql3', 'ql3_ready';

COMMENT ON FUNCTION ql3.ql3_ready() IS 'Checks the installation and the server settings that ql3''s guarantees depend on. Returns one row per check.';

CREATE FUNCTION ql3.ql3_record_sightings(kind text, names text[], places text[], facts text[], used_names text[] DEFAULT '{}'::text[]) RETURNS void
    LANGUAGE c COST 1000
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS '$libdir/ql3', 'ql3_record_sightings';

COMMENT ON FUNCTION ql3.ql3_record_sightings(kind text, names text[], places text[], facts text[], used_names text[]) IS 'Stores sightings, marks those under used_names as still needed, and prunes those that were not needed for a week. A name keeps its latest 256 places';

CREATE FUNCTION ql3.ql3_recovery_times(kind text) RETURNS SETOF ql3.recovery_time
    LANGUAGE c COST 10000 ROWS 1
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS '$libdir/ql3', 'ql3_recovery_times';

COMMENT ON FUNCTION ql3.ql3_recovery_times(kind text) IS 'The time from the loss of a worker to the requeue of its job, for the last hour within the latest 10,000 history rows. Returns no row if no recovery was measured';

CREATE FUNCTION ql3.ql3_refuse_change() RETURNS trigger
    LANGUAGE c
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS '$libdir/ql3', 'ql3_refuse_change';

COMMENT ON FUNCTION ql3.ql3_refuse_change() IS 'Trigger: keeps a table append-only.';

CREATE FUNCTION ql3.ql3_release(kind text, id text, version bigint, reason text) RETURNS text
    LANGUAGE c
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS '$libdir/ql3', 'ql3_release';

COMMENT ON FUNCTION ql3.ql3_release(kind text, id text, version bigint, reason text) IS 'Makes a parked or waiting job claimable now and resets its failure count. Returns released, or stale if its version has changed.';

CREATE FUNCTION ql3.ql3_release_page(kinds text[], ids text[], versions bigint[], reason text) RETURNS SETOF ql3.target_result
    LANGUAGE c COST 1000 ROWS 16
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS '$libdir/ql3', 'ql3_release_page';

COMMENT ON FUNCTION ql3.ql3_release_page(kinds text[], ids text[], versions bigint[], reason text) IS 'Makes several parked or waiting jobs claimable now. Returns released or stale for each, in input order.';

CREATE FUNCTION ql3.ql3_renew(kind text, id text, owner text, token uuid, version bigint, lease interval DEFAULT '00:00:30'::interval) RETURNS text
    LANGUAGE c COST 100
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS '$libdir/ql3', 'ql3_renew';

COMMENT ON FUNCTION ql3.ql3_renew(kind text, id text, owner text, token uuid, version bigint, lease interval) IS 'Renews a claim, at most until max_hold. Returns renewed, fenced, or stale if the incident has ended. Renew after each third of the lease.';

CREATE FUNCTION ql3.ql3_renew_page(owner text, token uuid, kinds text[], ids text[], versions bigint[], lease interval DEFAULT '00:00:30'::interval) RETURNS SETOF ql3.target_result
    LANGUAGE c COST 1000 ROWS 16
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS '$libdir/ql3', 'ql3_renew_page';

COMMENT ON FUNCTION ql3.ql3_renew_page(owner text, token uuid, kinds text[], ids text[], versions bigint[], lease interval) IS 'Renews several claims of one batch. Returns renewed, fenced or stale for each, in input order.';

CREATE FUNCTION ql3.ql3_report_workers(owner text, kind text, valid_seconds integer, workers text[], states text[], reasons text[], alive_afters timestamp with time zone[], alive_befores timestamp with time zone[]) RETURNS boolean
    LANGUAGE c COST 1000
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS '$libdir/ql3', 'ql3_report_workers';

COMMENT ON FUNCTION ql3.ql3_report_workers(owner text, kind text, valid_seconds integer, workers text[], states text[], reasons text[], alive_afters timestamp with time zone[], alive_befores timestamp with time zone[]) IS 'Replaces a supervisor''s results in ql3.workers (at most 20,000), writing only what changed. Returns false, and changes nothing, before the supervisor''s first heartbeat or while another report is in progress';

CREATE FUNCTION ql3.ql3_requeue(kind text, id text, attempt text, reason text, force boolean DEFAULT false) RETURNS text
    LANGUAGE c
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS '$libdir/ql3', 'ql3_requeue';

COMMENT ON FUNCTION ql3.ql3_requeue(kind text, id text, attempt text, reason text, force boolean) IS 'Runs the transition for the attempt that ql3_jobs showed, and audits it. Returns requeued, discarded if the transition ended the job instead, or stale if the job has changed. Without force, returns alive if the last check found the worker alive, and unchecked if there was no check';

CREATE FUNCTION ql3.ql3_require_fence(kind text, id text, owner text, token uuid, version bigint) RETURNS SETOF ql3.incident
    LANGUAGE c COST 100 ROWS 1
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS '$libdir/ql3', 'ql3_require_fence';

COMMENT ON FUNCTION ql3.ql3_require_fence(kind text, id text, owner text, token uuid, version bigint) IS 'Protects a change in the caller''s transaction. Raises an error if the claim is not held or its incident has ended. Otherwise it locks the claim until the transaction ends. Call it in the FROM clause of your UPDATE, and compare run_id and lost_at there.';

CREATE FUNCTION ql3.ql3_resume(kind text, reason text) RETURNS text
    LANGUAGE c
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS '$libdir/ql3', 'ql3_resume';

COMMENT ON FUNCTION ql3.ql3_resume(kind text, reason text) IS 'Ends the pause of a kind, or of all kinds if kind is NULL. Returns resumed or unchanged.';

CREATE FUNCTION ql3.ql3_revoke(role regrole, profile text, kinds text[] DEFAULT NULL::text[]) RETURNS void
    LANGUAGE c
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS '$libdir/ql3', 'ql3_revoke';

COMMENT ON FUNCTION ql3.ql3_revoke(role regrole, profile text, kinds text[]) IS 'Revokes a profile for the given kinds, or entirely if kinds is NULL. Only the extension''s owner can call it.';

CREATE FUNCTION ql3.ql3_run_as_owner(relation regclass, statements text) RETURNS void
    LANGUAGE c
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS '$libdir/ql3', 'ql3_run_as_owner';

COMMENT ON FUNCTION ql3.ql3_run_as_owner(relation regclass, statements text) IS 'Runs SQL as the relation''s owner, for presets, and writes an audit event. The caller must be allowed to SET ROLE to the owner. Triggers and functions that the SQL invokes cannot regain the caller''s privileges. Temporary objects, SET ROLE and deferred triggers are rejected.';

CREATE FUNCTION ql3.ql3_settle(kind text, id text, owner text, token uuid, version bigint, disposition text, delay interval DEFAULT NULL::interval, note text DEFAULT NULL::text) RETURNS text
    LANGUAGE c COST 100
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS '$libdir/ql3', 'ql3_settle';

COMMENT ON FUNCTION ql3.ql3_settle(kind text, id text, owner text, token uuid, version bigint, disposition text, delay interval, note text) IS 'Ends a claim. The disposition is a probe''s verdict: running (check again later), unknown (count a failure, and check again with backoff) or not_running (call the transition). The verdicts running and unknown return settled. not_running returns concluded if the transition has changed the job. It returns failed or no_transition if the transition raised an error, timed out or is missing, which counts a failure. It returns later (a row was locked), paused or blind (the source is unreadable) without counting one. After these five results, the job is retried. Any verdict can return stale (the job has changed since the claim, or the transition declined), parked (the job has reached max_failures) or fenced (the claim is no longer yours, and nothing changed). Every result but fenced ends the claim. Three more dispositions never call the transition, and return settled or fenced: resolved (done, unless the source still lists the job or lists it again), retry (count a failure, and check again after delay) and manual (park the job until an operator releases it).';

CREATE FUNCTION ql3.ql3_settle_page(owner text, token uuid, kinds text[], ids text[], versions bigint[], dispositions text[], delays interval[] DEFAULT NULL::interval[], notes text[] DEFAULT NULL::text[]) RETURNS SETOF ql3.target_result
    LANGUAGE c COST 1000 ROWS 16
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS '$libdir/ql3', 'ql3_settle_page';

COMMENT ON FUNCTION ql3.ql3_settle_page(owner text, token uuid, kinds text[], ids text[], versions bigint[], dispositions text[], delays interval[], notes text[]) IS 'Compatibility overload of ql3_settle_page.';

CREATE FUNCTION ql3.ql3_settle_page(owner text, token uuid, kinds text[], ids text[], versions bigint[], dispositions text[], delays interval[], notes text[], next_owners text[]) RETURNS SETOF ql3.target_result
    LANGUAGE c COST 1000 ROWS 16
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS '$libdir/ql3', 'ql3_settle_page';

COMMENT ON FUNCTION ql3.ql3_settle_page(owner text, token uuid, kinds text[], ids text[], versions bigint[], dispositions text[], delays interval[], notes text[], next_owners text[]) IS 'Compatibility overload of ql3_settle_page.';

CREATE FUNCTION ql3.ql3_settle_page(owner character varying, token uuid, kinds text[], ids text[], versions bigint[], dispositions text[], delays interval[] DEFAULT NULL::interval[], notes text[] DEFAULT NULL::text[], next_owners text[] DEFAULT NULL::text[]) RETURNS SETOF ql3.target_result
    LANGUAGE c COST 1000 ROWS 16
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS '$libdir/ql3', 'ql3_settle_page';

COMMENT ON FUNCTION ql3.ql3_settle_page(owner character varying, token uuid, kinds text[], ids text[], versions bigint[], dispositions text[], delays interval[], notes text[], next_owners text[]) IS 'Ends several claims of one batch as ql3_settle does, in one commit. Returns a result for each, in input order. For a verdict or a retry, next_owners can name the supervisor that checks the job next: an owner, or its part before a colon, such as a host. Other supervisors may claim the job 10 s after it is due, or up to five minutes after a repeated, unanswered handover. An unknown that names another supervisor is a handover, and never counts a failure. A retry that names a supervisor counts one only when another claims the job, and never with the note running.';

CREATE FUNCTION ql3.ql3_sightings(kind text, names text[]) RETURNS SETOF ql3.sighting
    LANGUAGE c COST 1000 ROWS 100
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS '$libdir/ql3', 'ql3_sightings';

COMMENT ON FUNCTION ql3.ql3_sightings(kind text, names text[]) IS 'The stored sightings under these names (at most 20,000), oldest first';

CREATE FUNCTION ql3.ql3_start_postponed(kind text, reason text, ids text[] DEFAULT NULL::text[], dry_run boolean DEFAULT false) RETURNS json
    LANGUAGE c
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS '$libdir/ql3', 'ql3_start_postponed';

COMMENT ON FUNCTION ql3.ql3_start_postponed(kind text, reason text, ids text[], dry_run boolean) IS 'Makes the postponed last attempts of a preset due within two minutes, or a single one at once, and audits it. NULL for ids means all. A call covers at most 1000 jobs, so repeat it until the key moved is 0. The key jobs has the id, start_at and result of each. The key result is done, or unsupported for a source that postpones nothing.';

CREATE FUNCTION ql3.ql3_stop_overdue(kind text) RETURNS json
    LANGUAGE c
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS '$libdir/ql3', 'ql3_stop_overdue';

COMMENT ON FUNCTION ql3.ql3_stop_overdue(kind text) IS 'Requests at most one stop for a job that has overrun the --max-runtime of its kind, and audits it. Returns NULL if no stop is due or the kind is paused. With --restart-stalled it also checks for stalls, and then the key result is watching or restarted.';

CREATE FUNCTION ql3.ql3_stop_progress(kind text, request uuid) RETURNS json
    LANGUAGE c
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS '$libdir/ql3', 'ql3_stop_progress';

COMMENT ON FUNCTION ql3.ql3_stop_progress(kind text, request uuid) IS 'Reports on a request of ql3_stop_worker. The key result is requested, stopping or stopped, and finally requeued, discarded, finished, cancelled or expired.';

CREATE FUNCTION ql3.ql3_stop_worker(kind text, id text, attempt text, reason text, grace interval DEFAULT NULL::interval, dry_run boolean DEFAULT false) RETURNS json
    LANGUAGE c
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS '$libdir/ql3', 'ql3_stop_worker';

COMMENT ON FUNCTION ql3.ql3_stop_worker(kind text, id text, attempt text, reason text, grace interval, dry_run boolean) IS 'Asks ql3 run to stop the worker of the attempt that ql3_jobs showed, and audits it. The grace period is 25 s by default. The key result is requested, eligible after a dry run, or the reason for a rejection. The other keys describe the worker and its other jobs.';

CREATE FUNCTION ql3.ql3_survey(kind text, after_lost_at timestamp with time zone DEFAULT NULL::timestamp with time zone, after_id text DEFAULT NULL::text, batch integer DEFAULT 10000) RETURNS SETOF ql3.surveyed_worker
    LANGUAGE c COST 10000 ROWS 100
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS '$libdir/ql3', 'ql3_survey';

COMMENT ON FUNCTION ql3.ql3_survey(kind text, after_lost_at timestamp with time zone, after_id text, batch integer) IS 'Reads up to batch jobs (at most 20,000) and returns one row per worker, whose identity columns are given as JSON text. If the batch was full, one row has next_lost_at and next_id: pass them to continue. Writes nothing';

CREATE FUNCTION ql3.ql3_survey_jobs(kind text, after_lost_at timestamp with time zone DEFAULT NULL::timestamp with time zone, after_id text DEFAULT NULL::text, batch integer DEFAULT 10000, workers text[] DEFAULT NULL::text[]) RETURNS SETOF ql3.surveyed_job
    LANGUAGE c COST 10000 ROWS 100
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS '$libdir/ql3', 'ql3_survey_jobs';

COMMENT ON FUNCTION ql3.ql3_survey_jobs(kind text, after_lost_at timestamp with time zone, after_id text, batch integer, workers text[]) IS 'Returns the jobs of these workers (NULL: all) within one batch of ql3_survey. claim tells whether ql3_claim_jobs would take the job: now, early (only as an urgent job) or no. Writes nothing';

CREATE FUNCTION ql3.ql3_test_advance(duration interval) RETURNS void
    LANGUAGE c
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS '$libdir/ql3', 'ql3_test_advance';

COMMENT ON FUNCTION ql3.ql3_test_advance(duration interval) IS 'Ages claims, delays, history and dispatch attempts, as if that time had passed. For test databases only.';

CREATE FUNCTION ql3.ql3_test_lose_outcome(request_uid text, item text) RETURNS void
    LANGUAGE c
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS '$libdir/ql3', 'ql3_test_lose_outcome';

COMMENT ON FUNCTION ql3.ql3_test_lose_outcome(request_uid text, item text) IS 'Erases the outcome of an action and keeps its permit, as if its caller had died during the action. For test databases only.';

CREATE FUNCTION ql3.ql3_test_reset() RETURNS void
    LANGUAGE c
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS '$libdir/ql3', 'ql3_test_reset';

COMMENT ON FUNCTION ql3.ql3_test_reset() IS 'Deletes everything that ql3 has recorded, except sources and profiles. For test databases only.';

CREATE FUNCTION ql3.ql3_unhalt_dispatch(halt uuid, reason text) RETURNS text
    LANGUAGE c
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS '$libdir/ql3', 'ql3_unhalt_dispatch';

COMMENT ON FUNCTION ql3.ql3_unhalt_dispatch(halt uuid, reason text) IS 'Ends one manual halt. Returns confirmed or stale.';

CREATE FUNCTION ql3.ql3_verify() RETURNS SETOF ql3.broken_promise
    LANGUAGE c STABLE COST 10000 ROWS 10
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS '$libdir/ql3', 'ql3_verify';

COMMENT ON FUNCTION ql3.ql3_verify() IS 'Lists stored rows that violate an invariant. Reads at most 100,000 rows of each table. Works on a standby.';

CREATE FUNCTION ql3.recent_claimers(kind text, generation bigint) RETURNS SETOF ql3.claimer
    LANGUAGE c STABLE COST 100 ROWS 4
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS '$libdir/ql3', 'ql3_recent_claimers';

COMMENT ON FUNCTION ql3.recent_claimers(kind text, generation bigint) IS 'Internal: the latest callers of ql3_claim for a source, from shared memory.';

CREATE FUNCTION ql3.replace_own_rows() RETURNS trigger
    LANGUAGE plpgsql
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
BEGIN
  -- Only a subscription's worker has no query. A client can set session_replication_role too.
  IF current_query() IS NOT NULL THEN
    RETURN NEW;
  END IF;
  CASE TG_TABLE_NAME
    WHEN 'granted_profiles' THEN
      DELETE FROM ql3.granted_profiles WHERE (role_name, profile) = (NEW.role_name, NEW.profile);
    WHEN 'recovery_kinds' THEN
      DELETE FROM ql3.recovery_kinds WHERE kind = NEW.kind;
    WHEN 'recovery_sources' THEN
      DELETE FROM ql3.recovery_sources WHERE kind = NEW.kind;
    WHEN 'audit_events' THEN
      -- Each later event has the digest of the one that is replaced.
      DELETE FROM ql3.audit_events
       WHERE event_id >= NEW.event_id AND EXISTS (SELECT FROM ql3.audit_events WHERE event_id = NEW.event_id);
  END CASE;
  RETURN NEW;
END $$;

COMMENT ON FUNCTION ql3.replace_own_rows() IS 'Trigger: a replicated row replaces the subscriber''s own.';

CREATE FUNCTION ql3.role_called(role_name text) RETURNS oid
    LANGUAGE sql IMMUTABLE PARALLEL SAFE
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$ SELECT coalesce((SELECT r.oid FROM pg_roles AS r WHERE r.rolname = role_name), 0) $$;

COMMENT ON FUNCTION ql3.role_called(role_name text) IS 'Internal: returns the OID of the role with this name, or 0.';

CREATE FUNCTION ql3_ledger.add_event(run_id text, event text, attempt_id uuid, dedupe_key text, facts jsonb) RETURNS void
    LANGUAGE plpgsql
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
  next bigint;
BEGIN
  PERFORM FROM ql3_ledger.run_events AS e
    WHERE e.run_id = add_event.run_id AND e.dedupe_key = add_event.dedupe_key;
  IF FOUND THEN
    RETURN;
  END IF;
  UPDATE ql3_ledger.runs AS r SET last_event = r.last_event + 1
    WHERE r.run_id = add_event.run_id RETURNING r.last_event INTO STRICT next;
  INSERT INTO ql3_ledger.run_events (run_id, event_number, event, attempt_id, dedupe_key, facts)
    VALUES (add_event.run_id, next, add_event.event, add_event.attempt_id, add_event.dedupe_key,
            add_event.facts);
END $$;

COMMENT ON FUNCTION ql3_ledger.add_event(run_id text, event text, attempt_id uuid, dedupe_key text, facts jsonb) IS 'Internal: appends an event while the run is locked. Does nothing if the deduplication key exists.';

CREATE FUNCTION ql3_ledger.attempt_lost(judged_id text, judged_run text, judged_lost_at timestamp with time zone, verdict text, evidence jsonb) RETURNS boolean
    LANGUAGE sql
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
  SELECT ql3_ledger.mark_lost('attempt', judged_id::uuid, judged_lost_at, verdict, evidence)
$$;

COMMENT ON FUNCTION ql3_ledger.attempt_lost(judged_id text, judged_run text, judged_lost_at timestamp with time zone, verdict text, evidence jsonb) IS 'The transition of kind attempt. Returns true if it marked the run and attempt as lost, or false if the check is stale. Errors: 22004, 22023.';

CREATE FUNCTION ql3_ledger.check_lease(lease interval) RETURNS void
    LANGUAGE plpgsql IMMUTABLE PARALLEL SAFE
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
BEGIN
  IF lease IS NULL THEN
    RAISE EXCEPTION 'lease must not be null' USING ERRCODE = '22004';
  ELSIF extract(year FROM lease) <> 0 OR extract(month FROM lease) <> 0
     OR extract(epoch FROM lease) NOT BETWEEN 1 AND 86400 THEN
    RAISE EXCEPTION 'lease % is not between 1 second and 24 hours', lease
      USING ERRCODE = '22023', HINT = 'Months are refused; a day means 24 hours.';
  END IF;
END $$;

COMMENT ON FUNCTION ql3_ledger.check_lease(lease interval) IS 'raise 22004 for a null and 22023 for an execution lease outside 1 s to 24 h';

CREATE FUNCTION ql3_ledger.check_name(what text, value text, pattern text DEFAULT NULL::text) RETURNS void
    LANGUAGE plpgsql IMMUTABLE PARALLEL SAFE
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
BEGIN
  IF value IS NULL THEN
    RAISE EXCEPTION '% must not be null', what USING ERRCODE = '22004';
  ELSIF octet_length(value) NOT BETWEEN 1 AND 255 THEN
    RAISE EXCEPTION '% must have 1 to 255 bytes, not %', what, octet_length(value)
      USING ERRCODE = '22023';
  ELSIF value !~ pattern THEN
    RAISE EXCEPTION '% "%" does not match %', what, value, pattern USING ERRCODE = '22023';
  END IF;
END $$;

COMMENT ON FUNCTION ql3_ledger.check_name(what text, value text, pattern text) IS 'raise 22004 for a null and 22023 for a bad name';

CREATE FUNCTION ql3_ledger.check_worker(worker text) RETURNS void
    LANGUAGE sql IMMUTABLE PARALLEL SAFE
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $_$
  SELECT ql3_ledger.check_name('worker', worker, '^[A-Za-z0-9][A-Za-z0-9._:-]{0,127}$')
$_$;

COMMENT ON FUNCTION ql3_ledger.check_worker(worker text) IS 'raise 22004 for a null and 22023 for a bad worker name';

CREATE FUNCTION ql3_ledger.create_run(run_id text) RETURNS text
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
BEGIN
  PERFORM ql3_ledger.check_name('run_id', create_run.run_id);
  INSERT INTO ql3_ledger.runs (run_id) VALUES (create_run.run_id)
    ON CONFLICT ON CONSTRAINT runs_pkey DO NOTHING;
  IF NOT FOUND THEN
    RETURN 'exists';
  END IF;
  PERFORM ql3_ledger.add_event(create_run.run_id, 'run_created', NULL, 'run-created', '{}');
  RETURN 'created';
END $$;

COMMENT ON FUNCTION ql3_ledger.create_run(run_id text) IS 'Creates a pending run. Returns created or exists. Errors: 22004, 22023.';

CREATE FUNCTION ql3_ledger.finish_attempt(attempt_id uuid, worker text, outcome text, detail text DEFAULT NULL::text) RETURNS text
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $_$
DECLARE
  attempt ql3_ledger.run_attempts;
  facts jsonb;
BEGIN
  PERFORM ql3_ledger.check_name('attempt_id', finish_attempt.attempt_id::text),
          ql3_ledger.check_worker(finish_attempt.worker),
          ql3_ledger.check_name('outcome', finish_attempt.outcome, '^(succeeded|failed)$');
  attempt := ql3_ledger.lock_attempt(finish_attempt.attempt_id, finish_attempt.worker);
  IF attempt.status = finish_attempt.outcome THEN
    RETURN 'finished';
  ELSIF attempt.status IS NULL OR attempt.ended_at IS NOT NULL THEN
    RETURN 'refused';
  ELSIF attempt.status = 'starting' AND finish_attempt.outcome = 'succeeded' THEN
    RAISE EXCEPTION 'attempt % has not passed its start barrier and cannot have succeeded',
      finish_attempt.attempt_id USING ERRCODE = '55000';
  END IF;
  UPDATE ql3_ledger.run_attempts AS a
    SET status = finish_attempt.outcome, ended_at = clock_timestamp()
    WHERE a.attempt_id = finish_attempt.attempt_id;
  UPDATE ql3_ledger.runs AS r SET status = finish_attempt.outcome, ended_at = clock_timestamp()
    WHERE r.run_id = attempt.run_id;
  facts := jsonb_strip_nulls(jsonb_build_object('worker', attempt.worker,
                                                'detail', left(finish_attempt.detail, 512)));
  PERFORM ql3_ledger.add_event(attempt.run_id, 'attempt_' || finish_attempt.outcome,
    attempt.attempt_id, 'attempt-ended:' || attempt.attempt_id, facts);
  PERFORM ql3_ledger.add_event(attempt.run_id, 'run_' || finish_attempt.outcome,
    attempt.attempt_id, 'run-ended:' || attempt.attempt_id, facts);
  RETURN 'finished';
END $_$;

COMMENT ON FUNCTION ql3_ledger.finish_attempt(attempt_id uuid, worker text, outcome text, detail text) IS 'Ends the attempt and its run as succeeded or failed. Returns finished (also on a repeat), or refused if it ended differently. Keeps the first 512 characters of detail. Errors: 22004, 22023, 55000.';

CREATE FUNCTION ql3_ledger.grant_worker(role regrole) RETURNS void
    LANGUAGE plpgsql
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
BEGIN
  EXECUTE format('GRANT USAGE ON SCHEMA ql3_ledger TO %s', role);
  EXECUTE format('GRANT EXECUTE ON FUNCTION ql3_ledger.create_run(text), '
    'ql3_ledger.start_attempt(text, uuid, text, interval), '
    'ql3_ledger.pass_start_barrier(uuid, text, text, integer, text, interval), '
    'ql3_ledger.heartbeat(uuid, text, interval), '
    'ql3_ledger.finish_attempt(uuid, text, text, text) TO %s', role);
END $$;

COMMENT ON FUNCTION ql3_ledger.grant_worker(role regrole) IS 'Grants a role the functions that a worker needs. Only the extension''s owner can call it.';

CREATE FUNCTION ql3_ledger.guard_attempt() RETURNS trigger
    LANGUAGE plpgsql
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
BEGIN
  IF (NEW.attempt_id, NEW.run_id) <> (OLD.attempt_id, OLD.run_id) THEN
    RAISE EXCEPTION 'attempt % cannot change its id or its run', OLD.attempt_id
      USING ERRCODE = '55000';
  ELSIF OLD.ended_at IS NOT NULL AND NEW.status <> OLD.status THEN
    RAISE EXCEPTION 'attempt % ended as % and cannot become %', OLD.attempt_id, OLD.status,
      NEW.status USING ERRCODE = '55000', HINT = 'A further try is a new attempt.';
  END IF;
  NEW.revision := OLD.revision + 1;
  RETURN NEW;
END $$;

COMMENT ON FUNCTION ql3_ledger.guard_attempt() IS 'Trigger: increments the revision of an attempt, and rejects a status change after the attempt has ended.';

CREATE FUNCTION ql3_ledger.guard_event() RETURNS trigger
    LANGUAGE plpgsql
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
BEGIN
  -- the cascade from a removed run comes after the run is gone
  IF TG_OP = 'DELETE' THEN
    PERFORM FROM ql3_ledger.runs AS r WHERE r.run_id = OLD.run_id;
    IF NOT FOUND THEN
      RETURN OLD;
    END IF;
  END IF;
  RAISE EXCEPTION 'events of run "%" are append-only', OLD.run_id USING ERRCODE = '55000';
END $$;

COMMENT ON FUNCTION ql3_ledger.guard_event() IS 'events are never changed, and removed only with their run';

CREATE FUNCTION ql3_ledger.guard_judged() RETURNS trigger
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
  target_kind text := TG_ARGV[0];
  target_id text := to_jsonb(OLD) ->> TG_ARGV[1];
  control_state text;
BEGIN
  IF OLD.status IN ('starting', 'running') THEN
    RAISE EXCEPTION '% "%" is % and cannot be removed', target_kind, target_id, OLD.status
      USING ERRCODE = '55006';
  END IF;
  SELECT c.state INTO control_state FROM ql3.run_recovery_controls AS c
    WHERE c.kind = target_kind AND c.id = target_id
      AND (c.state = 'manual' OR c.state = 'claimed' AND c.expires_at > clock_timestamp());
  IF FOUND THEN
    RAISE EXCEPTION '% "%" is % in ql3.run_recovery_controls and cannot be removed', target_kind,
      target_id, control_state USING ERRCODE = '23503',
      HINT = CASE control_state WHEN 'manual' THEN 'Release it with ql3.ql3_release first.'
             ELSE 'Try again when it has been judged.' END;
  END IF;
  RETURN OLD;
END $$;

COMMENT ON FUNCTION ql3_ledger.guard_judged() IS 'Trigger: rejects deleting a run or attempt that is executing, claimed or parked.';

CREATE FUNCTION ql3_ledger.heartbeat(attempt_id uuid, worker text, lease interval DEFAULT '00:00:30'::interval) RETURNS text
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
BEGIN
  PERFORM ql3_ledger.check_name('attempt_id', heartbeat.attempt_id::text),
          ql3_ledger.check_worker(heartbeat.worker),
          ql3_ledger.check_lease(heartbeat.lease);
  PERFORM FROM ql3_ledger.run_attempts AS a
    WHERE a.attempt_id = heartbeat.attempt_id FOR NO KEY UPDATE;
  UPDATE ql3_ledger.run_attempts AS a
    SET lease_expires_at = greatest(a.lease_expires_at, clock_timestamp() + heartbeat.lease)
    WHERE a.attempt_id = heartbeat.attempt_id AND a.worker = heartbeat.worker
      AND a.status IN ('starting', 'running');
  RETURN CASE WHEN FOUND THEN 'renewed' ELSE 'refused' END;
END $$;

COMMENT ON FUNCTION ql3_ledger.heartbeat(attempt_id uuid, worker text, lease interval) IS 'Renews the execution lease, even an expired one, unless the attempt has ended. It never shortens the lease. Returns renewed or refused, in which case the worker must stop. Errors: 22004, 22023.';

CREATE TABLE ql3_ledger.run_attempts (
    attempt_id uuid NOT NULL,
    run_id text NOT NULL COLLATE pg_catalog."C",
    attempt_number integer NOT NULL,
    status text DEFAULT 'starting'::text NOT NULL,
    worker text NOT NULL,
    created_at timestamp with time zone DEFAULT clock_timestamp() NOT NULL,
    lease_expires_at timestamp with time zone NOT NULL,
    started_at timestamp with time zone,
    host text,
    pid integer,
    process_start text,
    ended_at timestamp with time zone,
    revision bigint DEFAULT 1 NOT NULL,
    CONSTRAINT run_attempts_barrier CHECK (
CASE status
    WHEN 'starting'::text THEN (started_at IS NULL)
    WHEN 'running'::text THEN (started_at IS NOT NULL)
    WHEN 'succeeded'::text THEN (started_at IS NOT NULL)
    ELSE true
END),
    CONSTRAINT run_attempts_ended CHECK (((ended_at IS NULL) = (status = ANY (ARRAY['starting'::text, 'running'::text])))),
    CONSTRAINT run_attempts_host_length CHECK (((octet_length(host) >= 1) AND (octet_length(host) <= 255))),
    CONSTRAINT run_attempts_identity CHECK ((num_nulls(started_at, host, pid, process_start) = ANY (ARRAY[0, 4]))),
    CONSTRAINT run_attempts_lease_finite CHECK (isfinite(lease_expires_at)),
    CONSTRAINT run_attempts_number_sign CHECK ((attempt_number >= 1)),
    CONSTRAINT run_attempts_pid_sign CHECK ((pid > 0)),
    CONSTRAINT run_attempts_process_start_length CHECK (((octet_length(process_start) >= 1) AND (octet_length(process_start) <= 255))),
    CONSTRAINT run_attempts_revision_sign CHECK ((revision >= 1)),
    CONSTRAINT run_attempts_status_word CHECK ((status = ANY (ARRAY['starting'::text, 'running'::text, 'succeeded'::text, 'failed'::text, 'lost'::text]))),
    CONSTRAINT run_attempts_worker_name CHECK ((worker ~ '^[A-Za-z0-9][A-Za-z0-9._:-]{0,127}$'::text))
);

COMMENT ON TABLE ql3_ledger.run_attempts IS 'One row per attempt, with its worker, start time and execution lease.';

COMMENT ON COLUMN ql3_ledger.run_attempts.attempt_id IS 'A random UUID that the worker generates.';

COMMENT ON COLUMN ql3_ledger.run_attempts.run_id IS 'the run this attempt executes';

COMMENT ON COLUMN ql3_ledger.run_attempts.attempt_number IS '1 for the first attempt of the run';

COMMENT ON COLUMN ql3_ledger.run_attempts.status IS 'starting (start barrier not passed, nothing may run), running, succeeded, failed, lost';

COMMENT ON COLUMN ql3_ledger.run_attempts.worker IS 'name of the worker that holds the lease';

COMMENT ON COLUMN ql3_ledger.run_attempts.created_at IS 'When the attempt was created.';

COMMENT ON COLUMN ql3_ledger.run_attempts.lease_expires_at IS 'end of the execution lease; kept as evidence when the attempt ends';

COMMENT ON COLUMN ql3_ledger.run_attempts.started_at IS 'when the start barrier was passed';

COMMENT ON COLUMN ql3_ledger.run_attempts.host IS 'host (and PID namespace) that pid belongs to';

COMMENT ON COLUMN ql3_ledger.run_attempts.pid IS 'process id of the worker on that host';

COMMENT ON COLUMN ql3_ledger.run_attempts.process_start IS 'Distinguishes this process from a later one with the same PID.';

COMMENT ON COLUMN ql3_ledger.run_attempts.ended_at IS 'when the attempt ended; NULL while open';

COMMENT ON COLUMN ql3_ledger.run_attempts.revision IS 'Incremented by every change to the row.';

CREATE FUNCTION ql3_ledger.lock_attempt(attempt_id uuid, worker text) RETURNS ql3_ledger.run_attempts
    LANGUAGE plpgsql
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
  attempt ql3_ledger.run_attempts;
BEGIN
  PERFORM FROM ql3_ledger.runs AS r
    WHERE r.run_id = (SELECT a.run_id FROM ql3_ledger.run_attempts AS a
                      WHERE a.attempt_id = lock_attempt.attempt_id) FOR NO KEY UPDATE;
  SELECT * INTO attempt FROM ql3_ledger.run_attempts AS a
    WHERE a.attempt_id = lock_attempt.attempt_id AND a.worker = lock_attempt.worker
    FOR NO KEY UPDATE;
  RETURN attempt;
END $$;

COMMENT ON FUNCTION ql3_ledger.lock_attempt(attempt_id uuid, worker text) IS 'lock the run, then the attempt, and return it; a null row when this worker has no such attempt';

CREATE FUNCTION ql3_ledger.mark_lost(kind text, judged_attempt uuid, judged_lost_at timestamp with time zone, verdict text, evidence jsonb) RETURNS boolean
    LANGUAGE plpgsql
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
  target_run text;
  run ql3_ledger.runs;
  attempt ql3_ledger.run_attempts;
  facts jsonb;
BEGIN
  IF verdict IS NULL THEN
    RAISE EXCEPTION 'verdict must not be null' USING ERRCODE = '22004';
  ELSIF verdict NOT IN ('not_running', 'lost') THEN
    RAISE EXCEPTION 'verdict "%" does not move a % to lost', verdict, kind
      USING ERRCODE = '22023', HINT = 'Only not_running and lost do.';
  END IF;
  -- the run of an attempt never changes, so the look-up needs no lock
  SELECT a.run_id INTO target_run FROM ql3_ledger.run_attempts AS a WHERE a.attempt_id = judged_attempt;
  SELECT * INTO run FROM ql3_ledger.runs AS r WHERE r.run_id = target_run FOR NO KEY UPDATE;
  IF run.status IS DISTINCT FROM 'running' THEN
    RETURN false;
  END IF;
  SELECT * INTO attempt FROM ql3_ledger.run_attempts AS a WHERE a.attempt_id = judged_attempt FOR NO KEY UPDATE;
  -- a heartbeat that came meanwhile moved the lease: another incident
  IF attempt.status NOT IN ('starting', 'running') OR attempt.lease_expires_at IS DISTINCT FROM judged_lost_at THEN
    RETURN false;
  END IF;
  facts := jsonb_build_object(
    'judged', kind, 'verdict', verdict, 'attempt_number', attempt.attempt_number,
    'attempt_status', attempt.status, 'revision', attempt.revision, 'worker', attempt.worker,
    'lease_expires_at', attempt.lease_expires_at, 'started_at', attempt.started_at,
    'host', attempt.host, 'pid', attempt.pid, 'process_start', attempt.process_start);
  UPDATE ql3_ledger.run_attempts AS a SET status = 'lost', ended_at = clock_timestamp()
    WHERE a.attempt_id = attempt.attempt_id;
  UPDATE ql3_ledger.runs AS r SET status = 'lost', ended_at = clock_timestamp()
    WHERE r.run_id = target_run;
  PERFORM ql3_ledger.add_event(target_run, 'attempt_lost', attempt.attempt_id,
    'attempt-lost:' || attempt.attempt_id, facts || jsonb_build_object('evidence', evidence));
  PERFORM ql3_ledger.add_event(target_run, 'run_lost', attempt.attempt_id,
    'run-lost:' || attempt.attempt_id, facts);
  RETURN true;
END $$;

COMMENT ON FUNCTION ql3_ledger.mark_lost(kind text, judged_attempt uuid, judged_lost_at timestamp with time zone, verdict text, evidence jsonb) IS 'Marks a run and its open attempt as lost and writes two events, unless they changed after the check.';

CREATE FUNCTION ql3_ledger.pass_start_barrier(attempt_id uuid, worker text, host text, pid integer, process_start text, lease interval DEFAULT '00:00:30'::interval) RETURNS text
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
  attempt ql3_ledger.run_attempts;
  expires timestamptz;
BEGIN
  PERFORM ql3_ledger.check_name('attempt_id', pass_start_barrier.attempt_id::text),
          ql3_ledger.check_worker(pass_start_barrier.worker),
          ql3_ledger.check_name('host', pass_start_barrier.host),
          ql3_ledger.check_name('pid', pass_start_barrier.pid::text, '^[1-9]'),
          ql3_ledger.check_name('process_start', pass_start_barrier.process_start),
          ql3_ledger.check_lease(pass_start_barrier.lease);
  attempt := ql3_ledger.lock_attempt(pass_start_barrier.attempt_id, pass_start_barrier.worker);
  IF attempt.status = 'running'
     AND (attempt.host, attempt.pid, attempt.process_start)
       = (pass_start_barrier.host, pass_start_barrier.pid, pass_start_barrier.process_start) THEN
    RETURN 'passed';
  ELSIF attempt.status IS DISTINCT FROM 'starting' THEN
    RETURN 'refused';
  END IF;
  expires := greatest(attempt.lease_expires_at, clock_timestamp() + pass_start_barrier.lease);
  UPDATE ql3_ledger.run_attempts AS a
    SET status = 'running', started_at = clock_timestamp(), lease_expires_at = expires,
        host = pass_start_barrier.host, pid = pass_start_barrier.pid,
        process_start = pass_start_barrier.process_start
    WHERE a.attempt_id = pass_start_barrier.attempt_id;
  PERFORM ql3_ledger.add_event(attempt.run_id, 'start_barrier_passed', attempt.attempt_id,
    'start-barrier-passed:' || attempt.attempt_id,
    jsonb_build_object('host', pass_start_barrier.host, 'pid', pass_start_barrier.pid,
                       'process_start', pass_start_barrier.process_start,
                       'lease_expires_at', expires));
  RETURN 'passed';
END $$;

COMMENT ON FUNCTION ql3_ledger.pass_start_barrier(attempt_id uuid, worker text, host text, pid integer, process_start text, lease interval) IS 'Records the process that is about to execute and renews the lease. Returns passed (also on a repeat by the same process) or refused, in which case the process must not execute. Errors: 22004, 22023.';

CREATE FUNCTION ql3_ledger.reopen_run(run_id text, reason text) RETURNS text
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
  run ql3_ledger.runs;
BEGIN
  PERFORM ql3_ledger.check_name('run_id', reopen_run.run_id),
          ql3_ledger.check_name('reason', left(reopen_run.reason, 63));
  SELECT * INTO run FROM ql3_ledger.runs AS r
    WHERE r.run_id = reopen_run.run_id FOR NO KEY UPDATE;
  IF run.status = 'pending' THEN
    RETURN 'reopened';
  ELSIF run.status IS NULL OR run.status NOT IN ('failed', 'lost') THEN
    RETURN 'refused';
  END IF;
  UPDATE ql3_ledger.runs AS r SET status = 'pending', ended_at = NULL
    WHERE r.run_id = reopen_run.run_id;
  PERFORM ql3_ledger.add_event(reopen_run.run_id, 'run_reopened', NULL,
    'run-reopened:' || run.last_event,
    jsonb_build_object('was', run.status, 'reason', left(reopen_run.reason, 512),
                       'by', session_user));
  RETURN 'reopened';
END $$;

COMMENT ON FUNCTION ql3_ledger.reopen_run(run_id text, reason text) IS 'Allows another attempt of a failed or lost run, which never happens automatically. Returns reopened (also if the run is already pending) or refused. Keeps the first 512 characters of reason.';

CREATE FUNCTION ql3_ledger.revoke_worker(role regrole) RETURNS void
    LANGUAGE plpgsql
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
BEGIN
  EXECUTE format('REVOKE ALL ON ALL FUNCTIONS IN SCHEMA ql3_ledger FROM %s', role);
  EXECUTE format('REVOKE ALL ON SCHEMA ql3_ledger FROM %s', role);
END $$;

COMMENT ON FUNCTION ql3_ledger.revoke_worker(role regrole) IS 'Revokes the privileges that grant_worker gave. Only the extension''s owner can call it.';

CREATE FUNCTION ql3_ledger.run_lost(judged_id text, judged_run text, judged_lost_at timestamp with time zone, verdict text, evidence jsonb) RETURNS boolean
    LANGUAGE sql
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
  SELECT ql3_ledger.mark_lost('run', judged_run::uuid, judged_lost_at, verdict, evidence)
$$;

COMMENT ON FUNCTION ql3_ledger.run_lost(judged_id text, judged_run text, judged_lost_at timestamp with time zone, verdict text, evidence jsonb) IS 'The transition of kind run. Returns true if it marked the run and attempt as lost, or false if the check is stale. Errors: 22004, 22023.';

CREATE FUNCTION ql3_ledger.start_attempt(run_id text, attempt_id uuid, worker text, lease interval DEFAULT '00:00:30'::interval) RETURNS text
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
  run ql3_ledger.runs;
  attempt ql3_ledger.run_attempts;
  number integer;
  expires timestamptz;
BEGIN
  PERFORM ql3_ledger.check_name('run_id', start_attempt.run_id),
          ql3_ledger.check_name('attempt_id', start_attempt.attempt_id::text),
          ql3_ledger.check_worker(start_attempt.worker),
          ql3_ledger.check_lease(start_attempt.lease);
  SELECT * INTO run FROM ql3_ledger.runs AS r
    WHERE r.run_id = start_attempt.run_id FOR NO KEY UPDATE;
  IF NOT FOUND THEN
    RAISE EXCEPTION 'unknown run "%"', start_attempt.run_id
      USING ERRCODE = 'P0002', HINT = 'Call ql3_ledger.create_run first.';
  END IF;
  SELECT * INTO attempt FROM ql3_ledger.run_attempts AS a
    WHERE a.attempt_id = start_attempt.attempt_id;
  IF FOUND THEN
    IF (attempt.run_id, attempt.worker) <> (start_attempt.run_id, start_attempt.worker) THEN
      RAISE EXCEPTION 'attempt % belongs to another run or worker', start_attempt.attempt_id
        USING ERRCODE = '22023', HINT = 'Make a random uuid for every attempt.';
    END IF;
    RETURN CASE WHEN attempt.ended_at IS NULL THEN 'started' ELSE 'ended' END;
  END IF;
  IF run.status <> 'pending' THEN
    RETURN CASE WHEN run.status = 'running' THEN 'busy' ELSE 'ended' END;
  END IF;
  SELECT coalesce(max(a.attempt_number), 0) + 1 INTO number FROM ql3_ledger.run_attempts AS a
    WHERE a.run_id = start_attempt.run_id;
  expires := clock_timestamp() + start_attempt.lease;
  INSERT INTO ql3_ledger.run_attempts (attempt_id, run_id, attempt_number, worker, lease_expires_at)
    VALUES (start_attempt.attempt_id, start_attempt.run_id, number, start_attempt.worker, expires);
  UPDATE ql3_ledger.runs AS r SET status = 'running' WHERE r.run_id = start_attempt.run_id;
  PERFORM ql3_ledger.add_event(start_attempt.run_id, 'attempt_started', start_attempt.attempt_id,
    'attempt-started:' || start_attempt.attempt_id,
    jsonb_build_object('attempt_number', number, 'worker', start_attempt.worker,
                       'lease_expires_at', expires));
  RETURN 'started';
END $$;

COMMENT ON FUNCTION ql3_ledger.start_attempt(run_id text, attempt_id uuid, worker text, lease interval) IS 'Opens the next attempt of a pending run. Returns started (also on a repeat), busy or ended. The worker must not execute anything until pass_start_barrier returns passed. Errors: 22004, 22023, P0002.';

CREATE TABLE ql3.audit_events (
    event_id bigint NOT NULL,
    at timestamp with time zone NOT NULL,
    actor text NOT NULL,
    role_set text NOT NULL,
    action text NOT NULL COLLATE pg_catalog."C",
    kind text COLLATE pg_catalog."C",
    id text COLLATE pg_catalog."C",
    reason text,
    before jsonb,
    after jsonb,
    previous_digest bytea NOT NULL,
    digest bytea NOT NULL,
    protocol smallint DEFAULT 1 NOT NULL,
    CONSTRAINT audit_events_digest_check CHECK ((octet_length(digest) = 32)),
    CONSTRAINT audit_events_previous_digest_check CHECK ((octet_length(previous_digest) = 32))
);

COMMENT ON TABLE ql3.audit_events IS 'Operator actions. Append-only and hash-chained.';

CREATE VIEW ql3.audit WITH (security_barrier='true') AS
 SELECT e.event_id,
    e.at,
    e.actor,
    e.role_set,
    e.action,
    e.kind,
    e.id,
    e.reason,
    e.before,
    e.after,
    encode(e.digest, 'hex'::text) AS digest,
    ((e.previous_digest =
        CASE
            WHEN (e.event_id = 1) THEN decode(repeat('00'::text, 32), 'hex'::text)
            ELSE COALESCE(p.digest, '\x'::bytea)
        END) AND (e.digest = sha256((e.previous_digest || convert_to((jsonb_build_array(e.event_id, to_char((e.at AT TIME ZONE 'UTC'::text), 'YYYY-MM-DD HH24:MI:SS.US'::text), e.actor, e.role_set, e.action, e.kind, e.id, e.reason, e.before, e.after))::text, getdatabaseencoding()))))) AS sound
   FROM (ql3.audit_events e
     LEFT JOIN ql3.audit_events p ON ((p.event_id = (e.event_id - 1))))
  WHERE ql3.may_see(e.kind)
  ORDER BY e.event_id;

COMMENT ON VIEW ql3.audit IS 'Operator actions with actor, time, reason and change. sound is false where the hash chain is broken.';

CREATE TABLE ql3.recovery_kinds (
    kind text NOT NULL COLLATE pg_catalog."C",
    version_floor bigint DEFAULT 0 NOT NULL,
    pruned_to text COLLATE pg_catalog."C",
    paused_at timestamp with time zone,
    paused_by text,
    paused_reason text,
    protocol smallint DEFAULT 1 NOT NULL,
    CONSTRAINT recovery_kinds_kind_check CHECK ((kind ~ '^[a-z][a-z0-9_]{0,62}$'::text)),
    CONSTRAINT recovery_kinds_paused CHECK ((((paused_at IS NULL) = (paused_by IS NULL)) AND ((paused_at IS NULL) = (paused_reason IS NULL)))),
    CONSTRAINT recovery_kinds_version_floor_check CHECK ((version_floor >= 0))
);

COMMENT ON TABLE ql3.recovery_kinds IS 'One row per kind that was ever paused or pruned.';

COMMENT ON COLUMN ql3.recovery_kinds.version_floor IS 'New claims of this kind get a higher version.';

COMMENT ON COLUMN ql3.recovery_kinds.pruned_to IS 'The job ID at which ql3_prune resumes. NULL means the start.';

CREATE TABLE ql3.recovery_sources (
    kind text NOT NULL COLLATE pg_catalog."C",
    attached boolean NOT NULL,
    generation bigint NOT NULL,
    relation_schema text NOT NULL,
    relation_name text NOT NULL,
    relation_owner text NOT NULL,
    relation_owner_id oid DEFAULT 0 NOT NULL,
    transition_schema text,
    transition_name text,
    max_failures integer,
    max_hold bigint,
    attached_at timestamp with time zone NOT NULL,
    of_extension boolean DEFAULT false NOT NULL,
    protocol smallint DEFAULT 1 NOT NULL,
    CONSTRAINT recovery_sources_generation_check CHECK ((generation > 0)),
    CONSTRAINT recovery_sources_kind_check CHECK ((kind ~ '^[a-z][a-z0-9_]{0,62}$'::text)),
    CONSTRAINT recovery_sources_max_failures_check CHECK ((max_failures > 0)),
    CONSTRAINT recovery_sources_max_hold_check CHECK ((max_hold > 0)),
    CONSTRAINT recovery_sources_transition CHECK (((transition_schema IS NULL) = (transition_name IS NULL)))
);

COMMENT ON TABLE ql3.recovery_sources IS 'One row per kind that was ever attached.';

COMMENT ON COLUMN ql3.recovery_sources.generation IS 'Changes with each attach, which invalidates cached scan positions.';

COMMENT ON COLUMN ql3.recovery_sources.max_hold IS 'In microseconds. NULL means no limit.';

COMMENT ON COLUMN ql3.recovery_sources.of_extension IS 'Attached by an extension script, which attaches it again during a restore.';

CREATE TABLE ql3.run_recovery_controls (
    kind text NOT NULL COLLATE pg_catalog."C",
    id text NOT NULL COLLATE pg_catalog."C",
    state text NOT NULL COLLATE pg_catalog."C",
    run_id text NOT NULL COLLATE pg_catalog."C",
    status text COLLATE pg_catalog."C",
    created_at timestamp with time zone,
    lost_at timestamp with time zone NOT NULL,
    observed_at timestamp with time zone NOT NULL,
    owner text COLLATE pg_catalog."C",
    token_digest bytea,
    version bigint NOT NULL,
    claimed_at timestamp with time zone,
    expires_at timestamp with time zone,
    next_claim_at timestamp with time zone,
    due_at timestamp with time zone,
    failure_count integer NOT NULL,
    claim_mark bigint,
    ended_digest bytea,
    ended_result text COLLATE pg_catalog."C",
    detail text,
    protocol smallint DEFAULT 1 NOT NULL,
    CONSTRAINT run_recovery_controls_due CHECK (((due_at IS NULL) OR isfinite(due_at))),
    CONSTRAINT run_recovery_controls_ended CHECK ((((ended_digest IS NULL) = (ended_result IS NULL)) AND ((ended_digest IS NULL) OR (octet_length(ended_digest) = 32)))),
    CONSTRAINT run_recovery_controls_failure_count_check CHECK (((failure_count >= 0) AND (failure_count <= 1000000))),
    CONSTRAINT run_recovery_controls_id_check CHECK (((octet_length(id) >= 1) AND (octet_length(id) <= 255))),
    CONSTRAINT run_recovery_controls_kind_check CHECK ((kind ~ '^[a-z][a-z0-9_]{0,62}$'::text)),
    CONSTRAINT run_recovery_controls_run_id_check CHECK (((octet_length(run_id) >= 1) AND (octet_length(run_id) <= 255))),
    CONSTRAINT run_recovery_controls_state CHECK (
CASE state
    WHEN 'claimed'::text THEN ((owner IS NOT NULL) AND (token_digest IS NOT NULL) AND (octet_length(token_digest) = 32) AND (version > 0) AND (claimed_at IS NOT NULL) AND (expires_at IS NOT NULL) AND isfinite(expires_at) AND (claim_mark IS NOT NULL) AND (next_claim_at IS NULL) AND (due_at IS NOT NULL))
    WHEN 'available'::text THEN ((owner IS NULL) AND (token_digest IS NULL) AND (expires_at IS NULL) AND (claimed_at IS NULL) AND (claim_mark IS NULL) AND (next_claim_at IS NULL) AND (due_at IS NOT NULL))
    WHEN 'manual'::text THEN ((owner IS NULL) AND (token_digest IS NULL) AND (expires_at IS NULL) AND (claimed_at IS NULL) AND (claim_mark IS NULL) AND (next_claim_at IS NULL) AND (due_at IS NULL))
    WHEN 'retry'::text THEN ((token_digest IS NULL) AND (expires_at IS NULL) AND (claimed_at IS NULL) AND (claim_mark IS NULL) AND (next_claim_at IS NOT NULL) AND isfinite(next_claim_at) AND (due_at IS NOT NULL))
    WHEN 'resolved'::text THEN ((owner IS NULL) AND (token_digest IS NULL) AND (expires_at IS NULL) AND (claimed_at IS NULL) AND (claim_mark IS NULL) AND (next_claim_at IS NOT NULL) AND isfinite(next_claim_at))
    ELSE false
END),
    CONSTRAINT run_recovery_controls_version_check CHECK ((version >= 0))
)
WITH (fillfactor='70', autovacuum_vacuum_threshold='1000', autovacuum_vacuum_scale_factor='0.02', autovacuum_vacuum_cost_delay='0');

COMMENT ON TABLE ql3.run_recovery_controls IS 'One row per claimed job: its incident, state, claim and failure count.';

COMMENT ON COLUMN ql3.run_recovery_controls.owner IS 'The holder of a claim, or the preferred supervisor of a retry.';

COMMENT ON COLUMN ql3.run_recovery_controls.due_at IS 'When every supervisor''s claim next considers the job. NULL means only when its source lists it again. The preferred supervisor of a retry goes by next_claim_at.';

COMMENT ON COLUMN ql3.run_recovery_controls.claim_mark IS 'Digest of the claiming transaction, which may not settle its own claim.';

COMMENT ON COLUMN ql3.run_recovery_controls.ended_digest IS 'Digest of the call that ended the last claim, to recognize a repeat.';

CREATE VIEW ql3.backlog WITH (security_barrier='true') AS
 SELECT s.kind,
    s.attached,
    (k.paused_at IS NOT NULL) AS paused,
    c.state,
    count(*) FILTER (WHERE (c.nth <= 10000)) AS targets,
    min(c.lost_at) AS oldest_lost_at,
        CASE
            WHEN isfinite(min(c.lost_at)) THEN (statement_timestamp() - min(c.lost_at))
            ELSE NULL::interval
        END AS oldest_age,
    min(c.due_at) AS due_since,
    max(c.failure_count) AS most_failures,
    bool_or((c.nth > 10000)) AS more
   FROM ((ql3.recovery_sources s
     LEFT JOIN ql3.recovery_kinds k ON ((k.kind = s.kind)))
     CROSS JOIN LATERAL ( SELECT d.state,
            d.lost_at,
            d.due_at,
            d.failure_count,
            row_number() OVER () AS nth
           FROM ( SELECT
                        CASE
                            WHEN ((r.state = 'claimed'::text) AND (NOT ((r.expires_at > statement_timestamp()) AND (r.expires_at <= (statement_timestamp() + '00:05:00'::interval))))) THEN 'expired'::text
                            ELSE r.state
                        END AS state,
                    r.lost_at,
                    r.due_at,
                    r.failure_count
                   FROM ql3.run_recovery_controls r
                  WHERE ((r.kind = s.kind) AND (r.due_at IS NOT NULL))
                  ORDER BY r.due_at
                 LIMIT 10001) d
        UNION ALL
         SELECT p.state,
            p.lost_at,
            p.due_at,
            p.failure_count,
            row_number() OVER () AS row_number
           FROM ( SELECT r.state,
                    r.lost_at,
                    r.due_at,
                    r.failure_count
                   FROM ql3.run_recovery_controls r
                  WHERE ((r.kind = s.kind) AND (r.state = 'manual'::text))
                 LIMIT 10001) p) c)
  WHERE ql3.may_see(s.kind)
  GROUP BY s.kind, s.attached, k.paused_at, c.state;

COMMENT ON VIEW ql3.backlog IS 'Known jobs by kind and state, with the age of the oldest. The state expired means that a claim was abandoned. At most 10,000 due and 10,000 parked jobs are counted per kind, and more is true beyond that. ql3_observe also lists jobs that were never claimed.';

CREATE VIEW ql3.claims WITH (security_barrier='true') AS
 SELECT r.kind,
    r.id,
    r.owner,
    r.version,
    r.run_id,
    r.status,
    r.lost_at,
    r.claimed_at,
    r.expires_at,
    (r.expires_at - statement_timestamp()) AS lease_left,
    (statement_timestamp() - r.claimed_at) AS held_for,
    r.failure_count
   FROM (ql3.recovery_sources s
     JOIN ql3.run_recovery_controls r ON (((r.kind = s.kind) AND (r.due_at > (statement_timestamp() - '00:05:00'::interval)))))
  WHERE ((r.state = 'claimed'::text) AND ql3.may_see(s.kind));

COMMENT ON VIEW ql3.claims IS 'Active claims, and claims that expired within at least the last 2 minutes. ql3.backlog counts older ones as expired.';

CREATE TABLE ql3.dispatch_confirmations (
    confirmation text DEFAULT (gen_random_uuid())::text NOT NULL,
    lineage uuid NOT NULL,
    covered uuid[] NOT NULL,
    method text NOT NULL COLLATE pg_catalog."C",
    reason text NOT NULL,
    actor text NOT NULL,
    confirmed_at timestamp with time zone NOT NULL,
    protocol smallint DEFAULT 1 NOT NULL,
    CONSTRAINT dispatch_confirmations_method_check CHECK ((method = ANY (ARRAY['synchronous'::text, 'drained'::text])))
);

COMMENT ON TABLE ql3.dispatch_confirmations IS 'Operator confirmations after a promotion or restore. Append-only.';

CREATE TABLE ql3.dispatch_halts (
    halt uuid NOT NULL,
    reason text NOT NULL,
    actor text NOT NULL,
    role_set text DEFAULT ''::text NOT NULL,
    halted_at timestamp with time zone NOT NULL,
    ended_at timestamp with time zone,
    ended_by text,
    ended_reason text,
    protocol smallint DEFAULT 1 NOT NULL,
    CONSTRAINT dispatch_halts_ended CHECK ((((ended_at IS NULL) = (ended_by IS NULL)) AND ((ended_at IS NULL) = (ended_reason IS NULL))))
);

COMMENT ON TABLE ql3.dispatch_halts IS 'Manual halts. Each needs its own call of ql3_unhalt_dispatch.';

COMMENT ON COLUMN ql3.dispatch_halts.role_set IS 'The current role of the actor. Empty for halts written by the first release.';

CREATE TABLE ql3.dispatch_lineage (
    lineage uuid NOT NULL,
    system_identifier text NOT NULL COLLATE pg_catalog."C",
    timeline bigint NOT NULL,
    database oid NOT NULL,
    installation uuid NOT NULL,
    seen_at timestamp with time zone NOT NULL,
    protocol smallint DEFAULT 1 NOT NULL,
    backup text COLLATE pg_catalog."C",
    CONSTRAINT dispatch_lineage_timeline_check CHECK ((timeline > 0))
);

COMMENT ON TABLE ql3.dispatch_lineage IS 'Database histories that wrote dispatches. One that is neither current nor confirmed halts dispatch.';

COMMENT ON COLUMN ql3.dispatch_lineage.backup IS 'The backup from which the server had last been started, as ql3_live_backup names it. Another one means a restore.';

CREATE VIEW ql3.dispatch_halted WITH (security_barrier='true') AS
 SELECT h.halt,
    'by hand'::text AS cause,
    h.reason,
    h.actor,
    h.halted_at AS since
   FROM ql3.dispatch_halts h
  WHERE ((h.ended_at IS NULL) AND ql3.may_see('dispatch'::text))
UNION ALL
 SELECT NULL::uuid AS halt,
    'promoted or restored'::text AS cause,
        CASE
            WHEN (restored.backup IS NOT NULL) THEN format('this server was restored from the backup of %s, and is not confirmed'::text, restored.backup)
            ELSE format('rows of system identifier %s, timeline %s, are not covered by a confirmation'::text, min(l.system_identifier), min(l.timeline))
        END AS reason,
    NULL::text AS actor,
    max(l.seen_at) AS since
   FROM ((ql3.dispatch_lineage l
     CROSS JOIN ql3.ql3_live_lineage() live(system_identifier, timeline, database, installation))
     LEFT JOIN ql3.ql3_live_backup() restored(backup, needs_confirmation) ON (restored.needs_confirmation))
  WHERE (ql3.may_see('dispatch'::text) AND (live.system_identifier IS NOT NULL) AND ((l.system_identifier IS DISTINCT FROM live.system_identifier) OR (l.timeline IS DISTINCT FROM live.timeline) OR (l.database IS DISTINCT FROM live.database) OR (l.installation IS DISTINCT FROM live.installation)) AND (COALESCE(current_setting('ql3.dispatch_after_promotion'::text, true), 'halt'::text) <> 'allow'::text) AND (NOT (EXISTS ( SELECT
           FROM (ql3.dispatch_confirmations c
             JOIN ql3.dispatch_lineage made ON ((made.lineage = c.lineage)))
          WHERE ((l.lineage = ANY (c.covered)) AND (NOT (made.system_identifier IS DISTINCT FROM live.system_identifier)) AND (NOT (made.timeline IS DISTINCT FROM live.timeline)) AND (NOT (made.database IS DISTINCT FROM live.database)) AND (NOT (made.installation IS DISTINCT FROM live.installation)))))))
  GROUP BY restored.backup,
        CASE
            WHEN (restored.backup IS NULL) THEN l.lineage
            ELSE NULL::uuid
        END;

COMMENT ON VIEW ql3.dispatch_halted IS 'Reasons why dispatch is halted: manual halts, and unconfirmed promotions or restores. A standby shows only manual halts.';

CREATE TABLE ql3.dispatches (
    attempt uuid NOT NULL,
    request_uid text NOT NULL COLLATE pg_catalog."C",
    item text NOT NULL COLLATE pg_catalog."C",
    attempt_no integer NOT NULL,
    state text NOT NULL COLLATE pg_catalog."C",
    action text COLLATE pg_catalog."C",
    arguments jsonb,
    writer text NOT NULL COLLATE pg_catalog."C",
    token_digest bytea NOT NULL,
    permit_digest bytea,
    lineage uuid NOT NULL,
    claimed_at timestamp with time zone NOT NULL,
    permitted_at timestamp with time zone,
    observe_after bigint NOT NULL,
    observe_at timestamp with time zone NOT NULL,
    writer_outcome text COLLATE pg_catalog."C",
    judged_outcome text COLLATE pg_catalog."C",
    override_outcome text COLLATE pg_catalog."C",
    concluded_at timestamp with time zone,
    contradicted boolean DEFAULT false NOT NULL,
    disagrees boolean GENERATED ALWAYS AS ((contradicted OR COALESCE(((writer_outcome = 'not_sent'::text) AND ((judged_outcome = 'unknown'::text) OR (override_outcome = 'unknown'::text))), false) OR COALESCE((NULLIF(writer_outcome, 'unknown'::text) <> NULLIF(judged_outcome, 'unknown'::text)), false) OR COALESCE((NULLIF(writer_outcome, 'unknown'::text) <> NULLIF(override_outcome, 'unknown'::text)), false) OR COALESCE((NULLIF(judged_outcome, 'unknown'::text) <> NULLIF(override_outcome, 'unknown'::text)), false))) STORED NOT NULL,
    detail text,
    protocol smallint DEFAULT 1 NOT NULL,
    CONSTRAINT dispatches_action_check CHECK ((action ~ '^[a-z][a-z0-9_]{0,62}$'::text)),
    CONSTRAINT dispatches_arguments_check CHECK ((jsonb_typeof(arguments) = 'object'::text)),
    CONSTRAINT dispatches_attempt_no_check CHECK ((attempt_no > 0)),
    CONSTRAINT dispatches_facts CHECK ((((writer_outcome IS NULL) OR (writer_outcome = ANY (ARRAY['succeeded'::text, 'failed'::text, 'unknown'::text, 'not_sent'::text]))) AND ((judged_outcome IS NULL) OR (judged_outcome = ANY (ARRAY['succeeded'::text, 'failed'::text, 'unknown'::text, 'not_sent'::text]))) AND ((override_outcome IS NULL) OR (override_outcome = ANY (ARRAY['succeeded'::text, 'failed'::text, 'unknown'::text, 'not_sent'::text]))))),
    CONSTRAINT dispatches_identity CHECK ((((action IS NULL) = (arguments IS NULL)) AND ((action IS NOT NULL) OR (state = 'released'::text)))),
    CONSTRAINT dispatches_item_check CHECK (((octet_length(item) >= 1) AND (octet_length(item) <= 255))),
    CONSTRAINT dispatches_observe_after_check CHECK ((observe_after > 0)),
    CONSTRAINT dispatches_permit CHECK (((permit_digest IS NULL) = (permitted_at IS NULL))),
    CONSTRAINT dispatches_permit_digest_check CHECK ((octet_length(permit_digest) = 32)),
    CONSTRAINT dispatches_request_uid_check CHECK (((octet_length(request_uid) >= 1) AND (octet_length(request_uid) <= 255))),
    CONSTRAINT dispatches_state CHECK (
CASE state
    WHEN 'claimed'::text THEN ((COALESCE(writer_outcome, 'unknown'::text) = 'unknown'::text) AND (judged_outcome IS NULL) AND (override_outcome IS NULL) AND (concluded_at IS NULL))
    WHEN 'released'::text THEN (concluded_at IS NOT NULL)
    WHEN 'succeeded'::text THEN ((concluded_at IS NOT NULL) AND ((writer_outcome = 'succeeded'::text) OR (judged_outcome = 'succeeded'::text) OR (override_outcome = 'succeeded'::text)))
    WHEN 'failed'::text THEN ((concluded_at IS NOT NULL) AND ((writer_outcome = 'failed'::text) OR (judged_outcome = 'failed'::text) OR (override_outcome = 'failed'::text)))
    WHEN 'not_sent'::text THEN ((concluded_at IS NOT NULL) AND ((writer_outcome = 'not_sent'::text) OR (judged_outcome = 'not_sent'::text) OR (override_outcome = 'not_sent'::text)))
    WHEN 'unknown'::text THEN ((concluded_at IS NOT NULL) AND ((judged_outcome = 'unknown'::text) OR (override_outcome = 'unknown'::text)))
    ELSE false
END),
    CONSTRAINT dispatches_token_digest_check CHECK ((octet_length(token_digest) = 32))
)
WITH (fillfactor='80');

COMMENT ON TABLE ql3.dispatches IS 'One row per attempt to dispatch an item, including released attempts.';

COMMENT ON COLUMN ql3.dispatches.observe_after IS 'In microseconds.';

COMMENT ON COLUMN ql3.dispatches.contradicted IS 'The caller of a released attempt later reported that it had acted.';

COMMENT ON COLUMN ql3.dispatches.disagrees IS 'The stored outcomes conflict.';

CREATE VIEW ql3.dispatch_attempts WITH (security_barrier='true') AS
 SELECT d.attempt,
    d.request_uid,
    d.item,
    d.action,
    d.state,
    d.writer_outcome,
    d.detail,
    d.claimed_at,
        CASE
            WHEN (d.state = 'released'::text) THEN 'released'::text
            WHEN (('succeeded'::text = d.writer_outcome) OR ('succeeded'::text = d.judged_outcome) OR ('succeeded'::text = d.override_outcome)) THEN 'succeeded'::text
            WHEN (d.contradicted OR (EXISTS ( SELECT
               FROM ql3.dispatches other
              WHERE ((other.request_uid = d.request_uid) AND (other.item = d.item) AND (other.state <> 'released'::text) AND (other.attempt <> d.attempt))))) THEN 'conflict'::text
            WHEN ((d.writer_outcome = 'not_sent'::text) AND (d.permit_digest IS NULL) AND (NOT pg_is_in_recovery()) AND (NOT (d.lineage IN ( SELECT l.lineage
               FROM (ql3.dispatch_lineage l
                 JOIN ql3.ql3_live_lineage() ql3_live_lineage(system_identifier, timeline, database, installation) USING (system_identifier, timeline, database, installation))))) AND (NOT (EXISTS ( SELECT
               FROM ql3.dispatch_halted)))) THEN NULL::text
            WHEN ((d.writer_outcome IS NULL) OR (d.writer_outcome = 'not_sent'::text)) THEN 'silent'::text
            WHEN ((d.writer_outcome = 'unknown'::text) AND starts_with(d.detail, 'ql3:interrupted'::text) AND (d.observe_at > statement_timestamp())) THEN 'interrupted'::text
            ELSE NULL::text
        END AS obstacle,
    ((d.permit_digest IS NULL) AND (d.lineage IN ( SELECT l.lineage
           FROM (ql3.dispatch_lineage l
             JOIN ql3.ql3_live_lineage() ql3_live_lineage(system_identifier, timeline, database, installation) USING (system_identifier, timeline, database, installation))))) AS never_permitted,
    d.judged_outcome,
    d.override_outcome,
        CASE
            WHEN ((d.writer_outcome = 'unknown'::text) AND starts_with(d.detail, 'ql3:interrupted'::text)) THEN d.observe_at
            WHEN (d.writer_outcome = 'unknown'::text) THEN (d.observe_at + ((d.observe_after)::double precision * '00:00:00.000001'::interval))
            WHEN (d.writer_outcome = 'not_sent'::text) THEN (d.concluded_at + ((d.observe_after)::double precision * '00:00:00.000001'::interval))
            WHEN (d.writer_outcome = 'failed'::text) THEN d.concluded_at
            ELSE NULL::timestamp with time zone
        END AS check_at
   FROM ql3.dispatches d
  WHERE ql3.may_see('dispatch'::text);

COMMENT ON VIEW ql3.dispatch_attempts IS 'Every attempt that was not pruned. obstacle is NULL if ql3_dispatch_release can free it. Before check_at, the external system may still be working on it. never_permitted is false if a promotion or restore may have lost its permit.';

CREATE VIEW ql3.dispatch_candidates AS
 SELECT d.attempt AS id,
    d.request_uid AS run_id,
    d.state AS status,
    d.claimed_at AS created_at,
    d.observe_at AS lost_at,
    d.request_uid,
    d.item,
    d.action,
    d.arguments,
    d.writer,
    ((d.permit_digest IS NOT NULL) OR (d.writer_outcome IS NOT NULL)) AS permitted,
    ((NOT (l.system_identifier IS DISTINCT FROM live.system_identifier)) AND (NOT (l.timeline IS DISTINCT FROM live.timeline)) AND (NOT (l.database IS DISTINCT FROM live.database)) AND (NOT (l.installation IS DISTINCT FROM live.installation))) AS own_lineage,
    (statement_timestamp() -
        CASE
            WHEN ((d.writer_outcome = 'unknown'::text) AND (starts_with(d.detail, 'ql3:interrupted'::text) IS NOT TRUE)) THEN d.observe_at
            ELSE (d.observe_at - ((d.observe_after)::double precision * '00:00:00.000001'::interval))
        END) AS age
   FROM ((ql3.dispatches d
     JOIN ql3.dispatch_lineage l ON ((l.lineage = d.lineage)))
     CROSS JOIN ql3.ql3_live_lineage() live(system_identifier, timeline, database, installation))
  WHERE ((d.state = 'claimed'::text) AND (d.observe_at <= statement_timestamp()));

COMMENT ON VIEW ql3.dispatch_candidates IS 'The source of the built-in kind dispatch: overdue attempts.';

CREATE SEQUENCE ql3.dispatch_confirmations_confirmation_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1;

COMMENT ON SEQUENCE ql3.dispatch_confirmations_confirmation_seq IS 'Unused. Dumps of the first release set its value.';

CREATE TABLE ql3.dispatch_tombstones (
    request_digest bytea NOT NULL,
    item_digest bytea NOT NULL,
    token_digest bytea NOT NULL,
    identity_digest bytea,
    attempt uuid NOT NULL,
    attempt_no integer NOT NULL,
    state text NOT NULL COLLATE pg_catalog."C",
    writer text NOT NULL COLLATE pg_catalog."C",
    permitted boolean NOT NULL,
    writer_outcome text COLLATE pg_catalog."C",
    judged_outcome text COLLATE pg_catalog."C",
    override_outcome text COLLATE pg_catalog."C",
    contradicted boolean NOT NULL,
    claimed_at timestamp with time zone NOT NULL,
    concluded_at timestamp with time zone NOT NULL,
    pruned_at timestamp with time zone NOT NULL,
    protocol smallint DEFAULT 1 NOT NULL,
    disagrees boolean GENERATED ALWAYS AS ((contradicted OR COALESCE(((writer_outcome = 'not_sent'::text) AND ((judged_outcome = 'unknown'::text) OR (override_outcome = 'unknown'::text))), false) OR COALESCE((NULLIF(writer_outcome, 'unknown'::text) <> NULLIF(judged_outcome, 'unknown'::text)), false) OR COALESCE((NULLIF(writer_outcome, 'unknown'::text) <> NULLIF(override_outcome, 'unknown'::text)), false) OR COALESCE((NULLIF(judged_outcome, 'unknown'::text) <> NULLIF(override_outcome, 'unknown'::text)), false))) STORED NOT NULL,
    request_uid text COLLATE pg_catalog."C",
    item text COLLATE pg_catalog."C",
    CONSTRAINT dispatch_tombstones_attempt_no_check CHECK ((attempt_no > 0)),
    CONSTRAINT dispatch_tombstones_identity_digest_check CHECK ((octet_length(identity_digest) = 32)),
    CONSTRAINT dispatch_tombstones_item_digest_check CHECK ((octet_length(item_digest) = 32)),
    CONSTRAINT dispatch_tombstones_judged_outcome_check CHECK ((judged_outcome = ANY (ARRAY['succeeded'::text, 'failed'::text, 'unknown'::text, 'not_sent'::text]))),
    CONSTRAINT dispatch_tombstones_override_outcome_check CHECK ((override_outcome = ANY (ARRAY['succeeded'::text, 'failed'::text, 'unknown'::text, 'not_sent'::text]))),
    CONSTRAINT dispatch_tombstones_request_digest_check CHECK ((octet_length(request_digest) = 32)),
    CONSTRAINT dispatch_tombstones_state_check CHECK ((state = ANY (ARRAY['succeeded'::text, 'failed'::text, 'not_sent'::text, 'released'::text]))),
    CONSTRAINT dispatch_tombstones_token_digest_check CHECK ((octet_length(token_digest) = 32)),
    CONSTRAINT dispatch_tombstones_writer_outcome_check CHECK ((writer_outcome = ANY (ARRAY['succeeded'::text, 'failed'::text, 'unknown'::text, 'not_sent'::text])))
);

COMMENT ON TABLE ql3.dispatch_tombstones IS 'Remains of pruned attempts, which prevent a repeat. Only ql3_forget deletes them.';

COMMENT ON COLUMN ql3.dispatch_tombstones.item_digest IS 'Digest of request uid and item.';

COMMENT ON COLUMN ql3.dispatch_tombstones.identity_digest IS 'Digest of action and arguments. NULL if the attempt had none.';

COMMENT ON COLUMN ql3.dispatch_tombstones.disagrees IS 'The caller reported a conflicting outcome after the attempt was pruned.';

COMMENT ON COLUMN ql3.dispatch_tombstones.request_uid IS 'Stored with item only if the outcomes conflict, so that an operator can investigate.';

CREATE VIEW ql3.dispatch_usage WITH (security_barrier='true') AS
 SELECT ((EXISTS ( SELECT
           FROM ql3.dispatches)) OR (EXISTS ( SELECT
           FROM ql3.dispatch_tombstones))) AS in_use,
    ARRAY( SELECT d.attempt
           FROM ql3.dispatches d
          WHERE ((d.permit_digest IS NULL) AND (d.writer_outcome = 'succeeded'::text) AND (d.override_outcome IS NULL) AND (d.concluded_at <> d.claimed_at) AND (d.concluded_at > (statement_timestamp() - '24:00:00'::interval)) AND (d.lineage IN ( SELECT l.lineage
                   FROM (ql3.dispatch_lineage l
                     JOIN ql3.ql3_live_lineage() ql3_live_lineage(system_identifier, timeline, database, installation) USING (system_identifier, timeline, database, installation)))))
          ORDER BY d.concluded_at DESC
         LIMIT 1000) AS unpermitted_successes
  WHERE ql3.may_see('dispatch'::text);

COMMENT ON VIEW ql3.dispatch_usage IS 'Whether any dispatch is recorded, and up to 1,000 attempts that succeeded without a permit in the last 24 hours and have no override.';

CREATE VIEW ql3.dispatches_open WITH (security_barrier='true') AS
 SELECT o.attempt,
    o.request_uid,
    o.item,
    o.attempt_no,
    o.action,
        CASE
            WHEN o.conflict THEN 'conflict'::text
            WHEN (o.state = 'unknown'::text) THEN 'unknown'::text
            WHEN ((o.observe_at <= statement_timestamp()) OR starts_with(o.detail, 'ql3:interrupted'::text)) THEN 'overdue'::text
            WHEN o.permitted THEN 'in flight'::text
            ELSE 'claimed'::text
        END AS standing,
    o.state,
    o.writer,
    o.permitted,
    o.claimed_at,
    o.permitted_at,
    o.observe_at,
    o.concluded_at,
    (statement_timestamp() - o.claimed_at) AS age,
    o.writer_outcome,
    o.judged_outcome,
    o.override_outcome,
    o.conflict,
    (EXISTS ( SELECT
           FROM ql3.dispatch_halted)) AS halted,
    o.detail
   FROM ( SELECT d.attempt,
            d.request_uid,
            d.item,
            d.attempt_no,
            d.action,
            d.state,
            d.writer,
            (d.permitted_at IS NOT NULL) AS permitted,
            d.claimed_at,
            d.permitted_at,
            d.observe_at,
            d.concluded_at,
            d.writer_outcome,
            d.judged_outcome,
            d.override_outcome,
            d.detail,
            (d.disagrees OR (EXISTS ( SELECT
                   FROM ql3.dispatches other
                  WHERE ((other.request_uid = d.request_uid) AND (other.item = d.item) AND (other.state <> 'released'::text) AND (other.attempt <> d.attempt)))) OR ((d.attempt_no > 1) AND (EXISTS ( SELECT
                   FROM ql3.dispatch_tombstones t
                  WHERE ((t.request_digest = sha256((int8send((octet_length(d.request_uid))::bigint) || convert_to(d.request_uid, getdatabaseencoding())))) AND (t.item_digest = sha256((((int8send((octet_length(d.request_uid))::bigint) || convert_to(d.request_uid, getdatabaseencoding())) || int8send((octet_length(d.item))::bigint)) || convert_to(d.item, getdatabaseencoding())))) AND (t.state <> 'released'::text)))))) AS conflict
           FROM ( SELECT c.attempt,
                    c.request_uid,
                    c.item,
                    c.attempt_no,
                    c.action,
                    c.state,
                    c.writer,
                    c.claimed_at,
                    c.permitted_at,
                    c.observe_at,
                    c.concluded_at,
                    c.writer_outcome,
                    c.judged_outcome,
                    c.override_outcome,
                    c.detail,
                    c.disagrees
                   FROM ql3.dispatches c
                  WHERE (c.state = 'claimed'::text)
                UNION ALL
                 SELECT c.attempt,
                    c.request_uid,
                    c.item,
                    c.attempt_no,
                    c.action,
                    c.state,
                    c.writer,
                    c.claimed_at,
                    c.permitted_at,
                    c.observe_at,
                    c.concluded_at,
                    c.writer_outcome,
                    c.judged_outcome,
                    c.override_outcome,
                    c.detail,
                    c.disagrees
                   FROM ql3.dispatches c
                  WHERE (((c.state = 'unknown'::text) OR c.disagrees OR ((c.attempt_no > 1) AND (c.state <> 'released'::text))) AND (c.state <> 'claimed'::text) AND (c.state <> 'released'::text))) d
        UNION ALL
         SELECT t.attempt,
            t.request_uid,
            t.item,
            t.attempt_no,
            NULL::text AS action,
            t.state,
            t.writer,
            t.permitted,
            t.claimed_at,
            NULL::timestamp with time zone AS permitted_at,
            NULL::timestamp with time zone AS observe_at,
            t.concluded_at,
            t.writer_outcome,
            t.judged_outcome,
            t.override_outcome,
            'pruned'::text AS detail,
            true AS conflict
           FROM ql3.dispatch_tombstones t
          WHERE (t.disagrees AND (t.state <> 'released'::text))) o
  WHERE (
        CASE
            WHEN o.conflict THEN (NOT (EXISTS ( SELECT
               FROM ql3.audit_events e
              WHERE ((e.kind = 'dispatch'::text) AND (e.id = (o.attempt)::text) AND (e.action = 'acknowledge_conflict'::text) AND (e.after = jsonb_build_object('caller', o.writer_outcome, 'probe', o.judged_outcome, 'operator', o.override_outcome))))))
            ELSE ((o.state = 'claimed'::text) OR (o.state = 'unknown'::text))
        END AND ql3.may_see('dispatch'::text));

COMMENT ON VIEW ql3.dispatches_open IS 'Attempts that are undecided or have an unacknowledged conflict, including pruned ones. standing is claimed, in flight, overdue, unknown or conflict. halted is true while no new dispatch can start.';

CREATE VIEW ql3.failing WITH (security_barrier='true') AS
 SELECT s.kind,
    f.id,
    f.state,
    f.version,
    f.owner,
    f.failure_count,
    s.max_failures,
    ((s.max_hold)::double precision * '00:00:00.000001'::interval) AS max_hold,
    f.next_claim_at,
    f.detail
   FROM (ql3.recovery_sources s
     CROSS JOIN LATERAL ( SELECT d.id,
            d.state,
            d.version,
            d.owner,
            d.failure_count,
            d.next_claim_at,
            d.detail
           FROM ( SELECT r.id,
                    r.state,
                    r.version,
                    r.owner,
                    r.failure_count,
                    r.next_claim_at,
                    r.detail
                   FROM ql3.run_recovery_controls r
                  WHERE ((r.kind = s.kind) AND (r.due_at IS NOT NULL))
                  ORDER BY r.due_at
                 LIMIT 10000) d
          WHERE (d.failure_count > 0)
          ORDER BY d.failure_count DESC, d.id
         LIMIT 20) f)
  WHERE ql3.may_see(s.kind);

COMMENT ON VIEW ql3.failing IS 'For each kind, the 20 jobs with the most failures among the 10,000 that are due first, with the limits of their source.';

CREATE TABLE ql3.granted_profiles (
    role_name text NOT NULL,
    profile text NOT NULL COLLATE pg_catalog."C",
    kinds text[],
    granted_at timestamp with time zone NOT NULL,
    role oid GENERATED ALWAYS AS (ql3.role_called(role_name)) STORED NOT NULL,
    CONSTRAINT granted_profiles_kinds_check CHECK ((cardinality(kinds) > 0)),
    CONSTRAINT granted_profiles_profile_check CHECK ((profile = ANY (ARRAY['runtime'::text, 'observer'::text, 'operator'::text, 'backup'::text])))
);

COMMENT ON TABLE ql3.granted_profiles IS 'Profiles granted with ql3_grant.';

COMMENT ON COLUMN ql3.granted_profiles.role_name IS 'The role''s name at the time of the grant.';

COMMENT ON COLUMN ql3.granted_profiles.kinds IS 'NULL means all kinds.';

CREATE TABLE ql3.judgements (
    judgement_id bigint NOT NULL,
    kind text NOT NULL COLLATE pg_catalog."C",
    id text NOT NULL COLLATE pg_catalog."C",
    version bigint NOT NULL,
    owner text COLLATE pg_catalog."C",
    run_id text NOT NULL COLLATE pg_catalog."C",
    status text COLLATE pg_catalog."C",
    lost_at timestamp with time zone NOT NULL,
    disposition text NOT NULL COLLATE pg_catalog."C",
    verdict text COLLATE pg_catalog."C",
    note text,
    evidence jsonb,
    result text NOT NULL COLLATE pg_catalog."C",
    failure_count integer NOT NULL,
    judged_at timestamp with time zone NOT NULL,
    times integer DEFAULT 1 NOT NULL,
    protocol smallint DEFAULT 1 NOT NULL,
    CONSTRAINT judgements_times_check CHECK ((times > 0))
);

COMMENT ON TABLE ql3.judgements IS 'How claims ended. Old rows are pruned.';

COMMENT ON COLUMN ql3.judgements.times IS 'Number of consecutive identical results for this incident. judged_at is the time of the last.';

CREATE VIEW ql3.history WITH (security_barrier='true') AS
 SELECT j.judgement_id,
    j.kind,
    j.id,
    j.version,
    j.owner,
    j.run_id,
    j.status,
    j.lost_at,
    j.disposition,
    j.verdict,
    j.note,
    j.evidence,
    j.result,
    j.failure_count,
    j.judged_at,
    j.times
   FROM ql3.judgements j
  WHERE ql3.may_see(j.kind)
  ORDER BY j.judgement_id DESC;

COMMENT ON VIEW ql3.history IS 'How claims ended, newest first. Old rows are pruned.';

CREATE TABLE ql3.installation (
    installation uuid NOT NULL,
    only_one boolean DEFAULT true NOT NULL,
    CONSTRAINT installation_only_one_check CHECK (only_one)
);

COMMENT ON TABLE ql3.installation IS 'The ID of this installation, which is part of its lineage.';

CREATE VIEW ql3.job_counts WITH (security_barrier='true') AS
 SELECT g.kind,
    s.state,
        CASE
            WHEN (max(g.unreadable) IS NULL) THEN (COALESCE(sum(g.jobs) FILTER (WHERE (g.state = s.state)), (0)::numeric))::bigint
            ELSE NULL::bigint
        END AS jobs,
    bool_or(g.capped) AS capped,
    bool_or(g.supervised) AS supervised,
    min(g.checked_at) FILTER (WHERE (g.state = s.state)) AS oldest_check
   FROM (ql3.ql3_job_groups() g(kind, state, jobs, worker, reason, checked_at, example_id, supervised, paused, unreadable, capped)
     CROSS JOIN ( VALUES ('alive'::text), ('unchecked'::text), ('unknown'::text), ('dead'::text), ('parked'::text)) s(state))
  GROUP BY g.kind, s.state;

COMMENT ON VIEW ql3.job_counts IS 'The number of jobs of each kind in each state; NULL if the source is unreadable';

CREATE VIEW ql3.job_kinds WITH (security_barrier='true') AS
 SELECT s.kind
   FROM ql3.recovery_sources s
  WHERE (s.attached AND (s.kind <> 'dispatch'::text) AND ql3.may_see(s.kind));

COMMENT ON VIEW ql3.job_kinds IS 'The attached kinds of jobs that the caller may see';

ALTER TABLE ql3.judgements ALTER COLUMN judgement_id ADD GENERATED BY DEFAULT AS IDENTITY (
    SEQUENCE NAME ql3.judgements_judgement_id_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);

CREATE VIEW ql3.parked WITH (security_barrier='true') AS
 SELECT r.kind,
    r.id,
    r.version,
    r.run_id,
    r.status,
    r.lost_at,
    r.failure_count,
    r.detail AS reason,
    GREATEST(( SELECT j.judged_at
           FROM ql3.judgements j
          WHERE ((j.kind = r.kind) AND (j.id = r.id))
          ORDER BY j.judgement_id DESC
         LIMIT 1), ( SELECT e.at
           FROM ql3.audit_events e
          WHERE ((e.kind = r.kind) AND (e.id = r.id))
          ORDER BY e.event_id DESC
         LIMIT 1)) AS parked_at
   FROM ql3.run_recovery_controls r
  WHERE ((r.state = 'manual'::text) AND ql3.may_see(r.kind));

COMMENT ON VIEW ql3.parked IS 'Jobs that are not claimed until ql3_release is called. parked_at is NULL if their history was pruned.';

CREATE TABLE ql3.recovery_pages (
    token_digest bytea NOT NULL,
    owner text NOT NULL COLLATE pg_catalog."C",
    page_size integer NOT NULL,
    kinds text[],
    claimed_at timestamp with time zone NOT NULL,
    forget_after timestamp with time zone NOT NULL,
    over_seen_at timestamp with time zone,
    target_kinds text[] NOT NULL,
    target_ids text[] NOT NULL,
    cursor_kinds text[] NOT NULL,
    cursor_lost_at timestamp with time zone[] NOT NULL,
    cursor_ids text[] NOT NULL,
    protocol smallint DEFAULT 1 NOT NULL,
    CONSTRAINT recovery_pages_page_size_check CHECK (((page_size >= 1) AND (page_size <= 128))),
    CONSTRAINT recovery_pages_token_digest_check CHECK ((octet_length(token_digest) = 32))
)
WITH (autovacuum_vacuum_threshold='200', autovacuum_vacuum_scale_factor='0.02', autovacuum_vacuum_cost_delay='0');

COMMENT ON TABLE ql3.recovery_pages IS 'One row per claimed batch, kept until 10 minutes after it expires, so that a token claims only once.';

COMMENT ON COLUMN ql3.recovery_pages.cursor_kinds IS 'Scan position to resume from after a restart. Only a hint.';

CREATE TABLE ql3.schema_capabilities (
    contract text NOT NULL COLLATE pg_catalog."C",
    version integer NOT NULL,
    capabilities jsonb NOT NULL,
    CONSTRAINT schema_capabilities_capabilities_check CHECK ((jsonb_typeof(capabilities) = 'object'::text)),
    CONSTRAINT schema_capabilities_version_check CHECK ((version > 0))
);

COMMENT ON TABLE ql3.schema_capabilities IS 'Capabilities of this schema, by contract. Only extension scripts write it.';

CREATE VIEW ql3.sources WITH (security_barrier='true') AS
 SELECT s.kind,
    format('%I.%I'::text, s.relation_schema, s.relation_name) AS relation,
    s.relation_owner AS owner,
    ((quote_ident(s.transition_schema) || '.'::text) || quote_ident(s.transition_name)) AS transition,
    s.max_failures,
    justify_hours(((s.max_hold)::double precision * '00:00:00.000001'::interval)) AS max_hold,
    s.attached_at,
    k.paused_reason AS paused
   FROM (ql3.recovery_sources s
     LEFT JOIN ql3.recovery_kinds k ON ((k.kind = s.kind)))
  WHERE (s.attached AND (s.kind <> 'dispatch'::text) AND ql3.may_see(s.kind));

COMMENT ON VIEW ql3.sources IS 'The attached sources, with the arguments of ql3_attach_source. A NULL limit is disabled. paused is the reason for a pause.';

CREATE TABLE ql3.supervisor_presence (
    kind text NOT NULL COLLATE pg_catalog."C",
    owner text NOT NULL COLLATE pg_catalog."C",
    probe text NOT NULL,
    place text COLLATE pg_catalog."C",
    started_at timestamp with time zone NOT NULL,
    seen_at timestamp with time zone NOT NULL,
    stopped boolean NOT NULL,
    checked_at timestamp with time zone,
    checks_expire_at timestamp with time zone,
    CONSTRAINT supervisor_presence_place_check CHECK ((octet_length(place) <= 2048)),
    CONSTRAINT supervisor_presence_probe_check CHECK ((octet_length(probe) <= 2048))
)
WITH (fillfactor='50');

COMMENT ON TABLE ql3.supervisor_presence IS 'The last heartbeat of each supervisor for each kind; kept for a day';

CREATE VIEW ql3.supervisors WITH (security_barrier='true') AS
 SELECT u.kind,
    u.owner,
    u.probe,
    u.started_at,
    u.seen_at,
    u.checked_at,
    u.running
   FROM ( SELECT p.kind,
            p.owner,
            p.probe,
            p.started_at,
            p.seen_at,
            p.checked_at,
            ((NOT p.stopped) AND (p.seen_at > (statement_timestamp() - '00:00:20'::interval)) AND (p.seen_at < (statement_timestamp() + '00:00:20'::interval))) AS running
           FROM ql3.supervisor_presence p
        UNION ALL
         SELECT s.kind,
            c.owner,
            'ql3_claim'::text AS probe,
            c.started_at,
            c.seen_at,
            NULL::timestamp with time zone AS checked_at,
            ((c.seen_at > (statement_timestamp() - GREATEST(c.lease, '00:00:20'::interval))) AND (c.seen_at < (statement_timestamp() + '00:00:20'::interval))) AS running
           FROM ql3.recovery_sources s,
            LATERAL ql3.recent_claimers(s.kind, s.generation) c(owner, started_at, seen_at, lease)
          WHERE (s.attached AND (c.seen_at > (statement_timestamp() - '1 day'::interval)) AND (NOT (EXISTS ( SELECT
                   FROM ql3.supervisor_presence p
                  WHERE ((p.kind = s.kind) AND starts_with((p.owner || ':'::text), (c.owner || ':'::text)) AND (p.seen_at > (c.seen_at - '00:00:20'::interval)))))))) u
  WHERE ql3.may_see(u.kind);

COMMENT ON VIEW ql3.supervisors IS 'The supervisors of the last day, by kind. running is false after a clean stop, or 20 seconds without a heartbeat. On a primary, it also lists the last four owners that only call ql3_claim. Each counts as running for the length of its lease, and at least 20 seconds';

CREATE UNLOGGED TABLE ql3.sweep_places (
    kind text NOT NULL COLLATE pg_catalog."C",
    generation bigint NOT NULL,
    lost_at timestamp with time zone NOT NULL,
    id text NOT NULL COLLATE pg_catalog."C"
);

COMMENT ON TABLE ql3.sweep_places IS 'Scan positions, used only if shared memory is unavailable.';

CREATE TABLE ql3.worker_checks (
    kind text NOT NULL COLLATE pg_catalog."C",
    worker text NOT NULL COLLATE pg_catalog."C",
    owner text NOT NULL COLLATE pg_catalog."C",
    state text NOT NULL COLLATE pg_catalog."C",
    reason text NOT NULL,
    alive_after timestamp with time zone,
    alive_before timestamp with time zone,
    changed_at timestamp with time zone NOT NULL,
    CONSTRAINT worker_checks_reason_check CHECK ((octet_length(reason) <= 2048)),
    CONSTRAINT worker_checks_state_check CHECK ((state = ANY (ARRAY['elsewhere'::text, 'unknown'::text, 'dead'::text, 'alive'::text]))),
    CONSTRAINT worker_checks_worker_check CHECK ((octet_length(worker) <= 2048))
);

COMMENT ON TABLE ql3.worker_checks IS 'The latest result for each worker; written only when the result changes';

CREATE TABLE ql3.worker_sightings (
    kind text NOT NULL COLLATE pg_catalog."C",
    name text NOT NULL COLLATE pg_catalog."C",
    place text NOT NULL COLLATE pg_catalog."C",
    facts text NOT NULL,
    seen_at timestamp with time zone NOT NULL,
    used_at timestamp with time zone NOT NULL,
    CONSTRAINT worker_sightings_facts_check CHECK ((octet_length(facts) <= 2048)),
    CONSTRAINT worker_sightings_name_check CHECK ((octet_length(name) <= 512)),
    CONSTRAINT worker_sightings_place_check CHECK ((octet_length(place) <= 255))
);

COMMENT ON TABLE ql3.worker_sightings IS 'Where a worker was seen alive; kept for a week after a probe last used it';

CREATE VIEW ql3.workers WITH (security_barrier='true') AS
 SELECT w.kind,
    w.worker,
    w.state,
    w.reason,
    w.alive_after,
    w.alive_before,
    w.changed_at,
    w.owner,
    p.checked_at,
    COALESCE(((NOT p.stopped) AND (p.checks_expire_at > statement_timestamp())), false) AS fresh
   FROM (ql3.worker_checks w
     LEFT JOIN ql3.supervisor_presence p ON (((p.kind = w.kind) AND (p.owner = w.owner))))
  WHERE ql3.may_see(w.kind);

COMMENT ON VIEW ql3.workers IS 'What the built-in probes last found for each worker: alive, dead, unknown, or elsewhere (on a host without a supervisor). fresh is false once the supervisor has stopped checking. If a name was reused, alive applies only to jobs that started between alive_after and alive_before, and reason describes the other jobs';

CREATE VIEW ql3_ledger.lost_attempts AS
 SELECT a.attempt_id AS id,
    a.run_id,
    a.status,
    a.created_at,
    a.lease_expires_at AS lost_at,
    a.attempt_id,
    a.attempt_number,
    a.status AS attempt_status,
    a.revision,
    a.worker,
    a.host,
    a.pid,
    a.process_start,
    a.started_at
   FROM ql3_ledger.run_attempts a
  WHERE ((a.status = ANY (ARRAY['starting'::text, 'running'::text])) AND (a.lease_expires_at <= statement_timestamp()));

COMMENT ON VIEW ql3_ledger.lost_attempts IS 'The source of kind attempt: open attempts whose execution lease has expired.';

CREATE TABLE ql3_ledger.runs (
    run_id text NOT NULL COLLATE pg_catalog."C",
    status text DEFAULT 'pending'::text NOT NULL,
    created_at timestamp with time zone DEFAULT clock_timestamp() NOT NULL,
    ended_at timestamp with time zone,
    last_event bigint DEFAULT 0 NOT NULL,
    CONSTRAINT runs_ended CHECK (((ended_at IS NOT NULL) = (status = ANY (ARRAY['succeeded'::text, 'failed'::text, 'lost'::text])))),
    CONSTRAINT runs_last_event_sign CHECK ((last_event >= 0)),
    CONSTRAINT runs_run_id_length CHECK (((octet_length(run_id) >= 1) AND (octet_length(run_id) <= 255))),
    CONSTRAINT runs_status_word CHECK ((status = ANY (ARRAY['pending'::text, 'running'::text, 'succeeded'::text, 'failed'::text, 'lost'::text])))
);

COMMENT ON TABLE ql3_ledger.runs IS 'one row per run';

COMMENT ON COLUMN ql3_ledger.runs.run_id IS 'name of the run, 1 to 255 bytes, chosen by the caller';

COMMENT ON COLUMN ql3_ledger.runs.status IS 'pending (no attempt open), running (one attempt open), succeeded, failed, lost';

COMMENT ON COLUMN ql3_ledger.runs.created_at IS 'When the run was created.';

COMMENT ON COLUMN ql3_ledger.runs.ended_at IS 'when the run ended; NULL while pending or running';

COMMENT ON COLUMN ql3_ledger.runs.last_event IS 'number of the latest event of the run';

CREATE VIEW ql3_ledger.lost_runs AS
 SELECT a.run_id AS id,
    a.attempt_id AS run_id,
    ( SELECT r.status
           FROM ql3_ledger.runs r
          WHERE (r.run_id = a.run_id)) AS status,
    ( SELECT r.created_at
           FROM ql3_ledger.runs r
          WHERE (r.run_id = a.run_id)) AS created_at,
    a.lease_expires_at AS lost_at,
    a.attempt_id,
    a.attempt_number,
    a.status AS attempt_status,
    a.revision,
    a.worker,
    a.host,
    a.pid,
    a.process_start,
    a.started_at
   FROM ql3_ledger.run_attempts a
  WHERE ((a.status = ANY (ARRAY['starting'::text, 'running'::text])) AND (a.lease_expires_at <= statement_timestamp()));

COMMENT ON VIEW ql3_ledger.lost_runs IS 'The source of kind run: runs whose open attempt has an expired lease. id is the run, and run_id is the attempt.';

CREATE TABLE ql3_ledger.run_events (
    run_id text NOT NULL COLLATE pg_catalog."C",
    event_number bigint NOT NULL,
    event text NOT NULL,
    attempt_id uuid,
    at timestamp with time zone DEFAULT clock_timestamp() NOT NULL,
    dedupe_key text NOT NULL COLLATE pg_catalog."C",
    facts jsonb DEFAULT '{}'::jsonb NOT NULL,
    CONSTRAINT run_events_dedupe_key_length CHECK (((octet_length(dedupe_key) >= 1) AND (octet_length(dedupe_key) <= 255))),
    CONSTRAINT run_events_event_word CHECK ((event ~ '^[a-z][a-z0-9_]{0,62}$'::text)),
    CONSTRAINT run_events_facts_object CHECK ((jsonb_typeof(facts) = 'object'::text)),
    CONSTRAINT run_events_number_sign CHECK ((event_number >= 1))
);

COMMENT ON TABLE ql3_ledger.run_events IS 'what happened to a run, in order; append-only';

COMMENT ON COLUMN ql3_ledger.run_events.run_id IS 'the run';

COMMENT ON COLUMN ql3_ledger.run_events.event_number IS '1, 2, 3 and so on without gaps within a run';

COMMENT ON COLUMN ql3_ledger.run_events.event IS 'what happened, for example run_lost';

COMMENT ON COLUMN ql3_ledger.run_events.attempt_id IS 'The attempt that the event refers to, if any.';

COMMENT ON COLUMN ql3_ledger.run_events.at IS 'when it was written, by the clock of the server';

COMMENT ON COLUMN ql3_ledger.run_events.dedupe_key IS 'Deduplication key, unique within the run.';

COMMENT ON COLUMN ql3_ledger.run_events.facts IS 'Details of the event.';

ALTER TABLE ONLY ql3.audit_events
    ADD CONSTRAINT audit_events_pkey PRIMARY KEY (event_id);

ALTER TABLE ONLY ql3.dispatch_confirmations
    ADD CONSTRAINT dispatch_confirmations_pkey PRIMARY KEY (confirmation);

ALTER TABLE ONLY ql3.dispatch_halts
    ADD CONSTRAINT dispatch_halts_pkey PRIMARY KEY (halt);

ALTER TABLE ONLY ql3.dispatch_lineage
    ADD CONSTRAINT dispatch_lineage_key UNIQUE (system_identifier, timeline, database, installation);

ALTER TABLE ONLY ql3.dispatch_lineage
    ADD CONSTRAINT dispatch_lineage_pkey PRIMARY KEY (lineage);

ALTER TABLE ONLY ql3.dispatch_tombstones
    ADD CONSTRAINT dispatch_tombstones_pkey PRIMARY KEY (request_digest, item_digest, token_digest);

ALTER TABLE ONLY ql3.dispatches
    ADD CONSTRAINT dispatches_order_key UNIQUE (request_uid, item, attempt_no);

ALTER TABLE ONLY ql3.dispatches
    ADD CONSTRAINT dispatches_pkey PRIMARY KEY (attempt);

ALTER TABLE ONLY ql3.dispatches
    ADD CONSTRAINT dispatches_token_key UNIQUE (request_uid, item, token_digest);

ALTER TABLE ONLY ql3.granted_profiles
    ADD CONSTRAINT granted_profiles_pkey PRIMARY KEY (role, role_name, profile);

ALTER TABLE ONLY ql3.installation
    ADD CONSTRAINT installation_pkey PRIMARY KEY (only_one);

ALTER TABLE ONLY ql3.judgements
    ADD CONSTRAINT judgements_pkey PRIMARY KEY (judgement_id);

ALTER TABLE ONLY ql3.recovery_kinds
    ADD CONSTRAINT recovery_kinds_pkey PRIMARY KEY (kind);

ALTER TABLE ONLY ql3.recovery_pages
    ADD CONSTRAINT recovery_pages_pkey PRIMARY KEY (token_digest);

ALTER TABLE ONLY ql3.recovery_sources
    ADD CONSTRAINT recovery_sources_pkey PRIMARY KEY (kind);

ALTER TABLE ONLY ql3.run_recovery_controls
    ADD CONSTRAINT run_recovery_controls_pkey PRIMARY KEY (kind, id);

ALTER TABLE ONLY ql3.schema_capabilities
    ADD CONSTRAINT schema_capabilities_pkey PRIMARY KEY (contract);

ALTER TABLE ONLY ql3.supervisor_presence
    ADD CONSTRAINT supervisor_presence_pkey PRIMARY KEY (kind, owner);

ALTER TABLE ONLY ql3.sweep_places
    ADD CONSTRAINT sweep_places_pkey PRIMARY KEY (kind);

ALTER TABLE ONLY ql3.worker_checks
    ADD CONSTRAINT worker_checks_pkey PRIMARY KEY (kind, worker);

ALTER TABLE ONLY ql3.worker_sightings
    ADD CONSTRAINT worker_sightings_pkey PRIMARY KEY (kind, name, place);

ALTER TABLE ONLY ql3_ledger.run_attempts
    ADD CONSTRAINT run_attempts_number_key UNIQUE (run_id, attempt_number);

ALTER TABLE ONLY ql3_ledger.run_attempts
    ADD CONSTRAINT run_attempts_pkey PRIMARY KEY (attempt_id);

ALTER TABLE ONLY ql3_ledger.run_events
    ADD CONSTRAINT run_events_dedupe_key UNIQUE (run_id, dedupe_key);

ALTER TABLE ONLY ql3_ledger.run_events
    ADD CONSTRAINT run_events_pkey PRIMARY KEY (run_id, event_number);

ALTER TABLE ONLY ql3_ledger.runs
    ADD CONSTRAINT runs_pkey PRIMARY KEY (run_id);

CREATE INDEX audit_events_target_idx ON ql3.audit_events USING btree (kind, id, event_id);

CREATE INDEX dispatch_halts_standing_idx ON ql3.dispatch_halts USING btree (halt) WHERE (ended_at IS NULL);

CREATE UNIQUE INDEX dispatch_tombstones_attention_idx ON ql3.dispatch_tombstones USING btree (attempt) WHERE disagrees;

CREATE INDEX dispatches_attention_idx ON ql3.dispatches USING btree (request_uid, item, attempt_no) WHERE ((state = 'unknown'::text) OR disagrees OR ((attempt_no > 1) AND (state <> 'released'::text)));

CREATE INDEX dispatches_decided_idx ON ql3.dispatches USING btree (concluded_at, attempt) WHERE (state = ANY (ARRAY['succeeded'::text, 'failed'::text, 'not_sent'::text, 'released'::text]));

CREATE INDEX dispatches_observe_idx ON ql3.dispatches USING btree (observe_at, attempt) WHERE (state = 'claimed'::text);

CREATE INDEX dispatches_spent_idx ON ql3.dispatches USING btree (concluded_at) WHERE ((action IS NULL) AND (NOT disagrees));

CREATE INDEX dispatches_unpermitted_idx ON ql3.dispatches USING btree (concluded_at) WHERE ((permit_digest IS NULL) AND (writer_outcome = 'succeeded'::text) AND (override_outcome IS NULL) AND (concluded_at <> claimed_at));

CREATE INDEX dispatches_unreleased_idx ON ql3.dispatches USING btree (request_uid, item) WHERE (state <> 'released'::text);

CREATE INDEX dispatches_unsent_idx ON ql3.dispatches USING btree (claimed_at) WHERE (state = 'not_sent'::text);

CREATE UNIQUE INDEX granted_profiles_identity ON ql3.granted_profiles USING btree (role_name, profile, granted_at);

ALTER TABLE ONLY ql3.granted_profiles REPLICA IDENTITY USING INDEX granted_profiles_identity;

CREATE INDEX judgements_target_idx ON ql3.judgements USING btree (id, kind, judgement_id);

CREATE INDEX recovery_pages_claimed_at_idx ON ql3.recovery_pages USING btree (claimed_at);

CREATE INDEX recovery_pages_forget_after_idx ON ql3.recovery_pages USING btree (forget_after);

CREATE INDEX run_recovery_controls_due_idx ON ql3.run_recovery_controls USING btree (kind, due_at) WHERE (due_at IS NOT NULL);

CREATE INDEX run_recovery_controls_parked_idx ON ql3.run_recovery_controls USING btree (kind, id) WHERE (state = 'manual'::text);

CREATE INDEX run_recovery_controls_reserved_idx ON ql3.run_recovery_controls USING btree (kind, owner, next_claim_at) WHERE ((next_claim_at IS NOT NULL) AND (owner IS NOT NULL));

CREATE INDEX worker_checks_owner_idx ON ql3.worker_checks USING btree (owner);

CREATE INDEX worker_sightings_used_idx ON ql3.worker_sightings USING btree (used_at);

CREATE INDEX run_attempts_lost_attempts ON ql3_ledger.run_attempts USING btree (lease_expires_at, attempt_id) WHERE (status = ANY (ARRAY['starting'::text, 'running'::text]));

COMMENT ON INDEX ql3_ledger.run_attempts_lost_attempts IS 'Supports ordered scans of lost_attempts.';

CREATE INDEX run_attempts_lost_runs ON ql3_ledger.run_attempts USING btree (lease_expires_at, run_id) WHERE (status = ANY (ARRAY['starting'::text, 'running'::text]));

COMMENT ON INDEX ql3_ledger.run_attempts_lost_runs IS 'Supports ordered scans of lost_runs.';

CREATE UNIQUE INDEX run_attempts_one_open ON ql3_ledger.run_attempts USING btree (run_id) WHERE (status = ANY (ARRAY['starting'::text, 'running'::text]));

COMMENT ON INDEX ql3_ledger.run_attempts_one_open IS 'a run has at most one open attempt';

CREATE TRIGGER append_only BEFORE DELETE OR UPDATE OR TRUNCATE ON ql3.audit_events FOR EACH STATEMENT EXECUTE FUNCTION ql3.ql3_refuse_change();

CREATE TRIGGER append_only BEFORE DELETE OR UPDATE OR TRUNCATE ON ql3.dispatch_confirmations FOR EACH STATEMENT EXECUTE FUNCTION ql3.ql3_refuse_change();

CREATE TRIGGER grant_privileges AFTER INSERT ON ql3.granted_profiles FOR EACH ROW WHEN ((new.role <> (0)::oid)) EXECUTE FUNCTION ql3.grant_restored_profile();

CREATE TRIGGER own_rows BEFORE INSERT OR DELETE OR UPDATE ON ql3.installation FOR EACH ROW WHEN ((current_setting('session_replication_role'::text) = 'replica'::text)) EXECUTE FUNCTION ql3.ql3_keep_own_rows();

ALTER TABLE ql3.installation ENABLE ALWAYS TRIGGER own_rows;

CREATE TRIGGER own_rows BEFORE INSERT OR UPDATE ON ql3.recovery_sources FOR EACH ROW WHEN ((new.of_extension AND (current_setting('session_replication_role'::text) = 'replica'::text))) EXECUTE FUNCTION ql3.ql3_keep_own_rows();

ALTER TABLE ql3.recovery_sources ENABLE ALWAYS TRIGGER own_rows;

CREATE TRIGGER own_rows BEFORE INSERT OR DELETE OR UPDATE ON ql3.schema_capabilities FOR EACH ROW WHEN ((current_setting('session_replication_role'::text) = 'replica'::text)) EXECUTE FUNCTION ql3.ql3_keep_own_rows();

ALTER TABLE ql3.schema_capabilities ENABLE ALWAYS TRIGGER own_rows;

CREATE TRIGGER ql3_convert_restored BEFORE INSERT ON ql3.dispatches FOR EACH ROW WHEN (((new.state = 'unknown'::text) AND (new.writer_outcome = 'unknown'::text) AND (new.judged_outcome IS NULL) AND (new.override_outcome IS NULL))) EXECUTE FUNCTION ql3.convert_restored_attempt();

CREATE TRIGGER replace_own BEFORE INSERT ON ql3.audit_events FOR EACH ROW EXECUTE FUNCTION ql3.replace_own_rows();

ALTER TABLE ql3.audit_events ENABLE REPLICA TRIGGER replace_own;

CREATE TRIGGER replace_own BEFORE INSERT ON ql3.granted_profiles FOR EACH ROW EXECUTE FUNCTION ql3.replace_own_rows();

ALTER TABLE ql3.granted_profiles ENABLE REPLICA TRIGGER replace_own;

CREATE TRIGGER replace_own BEFORE INSERT ON ql3.recovery_kinds FOR EACH ROW EXECUTE FUNCTION ql3.replace_own_rows();

ALTER TABLE ql3.recovery_kinds ENABLE REPLICA TRIGGER replace_own;

CREATE TRIGGER replace_own BEFORE INSERT ON ql3.recovery_sources FOR EACH ROW EXECUTE FUNCTION ql3.replace_own_rows();

ALTER TABLE ql3.recovery_sources ENABLE REPLICA TRIGGER replace_own;

CREATE TRIGGER guard_attempt BEFORE UPDATE ON ql3_ledger.run_attempts FOR EACH ROW EXECUTE FUNCTION ql3_ledger.guard_attempt();

CREATE TRIGGER guard_event BEFORE DELETE OR UPDATE ON ql3_ledger.run_events FOR EACH ROW EXECUTE FUNCTION ql3_ledger.guard_event();

CREATE TRIGGER guard_judged BEFORE DELETE ON ql3_ledger.run_attempts FOR EACH ROW EXECUTE FUNCTION ql3_ledger.guard_judged('attempt', 'attempt_id');

CREATE TRIGGER guard_judged BEFORE DELETE ON ql3_ledger.runs FOR EACH ROW EXECUTE FUNCTION ql3_ledger.guard_judged('run', 'run_id');

ALTER TABLE ONLY ql3_ledger.run_attempts
    ADD CONSTRAINT run_attempts_run_id_fkey FOREIGN KEY (run_id) REFERENCES ql3_ledger.runs(run_id) ON DELETE CASCADE;

ALTER TABLE ONLY ql3_ledger.run_events
    ADD CONSTRAINT run_events_run_id_fkey FOREIGN KEY (run_id) REFERENCES ql3_ledger.runs(run_id) ON DELETE CASCADE;

