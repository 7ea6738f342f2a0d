\echo Use "CREATE EXTENSION ql3" to load this file. \quit

-- Everything below is qualified; nothing of the installing session's path is used. CREATE, never CREATE OR REPLACE:
-- an object planted before the install is refused, not adopted.
SET LOCAL search_path = pg_catalog, pg_temp;
-- The path of a function is kept as this prints it.
SET LOCAL quote_all_identifiers = off;

CREATE SCHEMA ql3;
COMMENT ON SCHEMA ql3 IS 'recovery claims and at-most-once dispatch';

-- Tables ----------------------------------------------------------------------------------------------------------

-- Rows that this script makes are each server's own: logical replication must not bring another one's.
CREATE FUNCTION ql3.ql3_keep_own_rows()
  RETURNS trigger LANGUAGE c VOLATILE PARALLEL UNSAFE SET search_path = pg_catalog, pg_temp
  AS 'MODULE_PATHNAME', 'ql3_keep_own_rows';
COMMENT ON FUNCTION ql3.ql3_keep_own_rows IS 'trigger: passes over what a publication of all tables brings';

CREATE TABLE ql3.schema_capabilities (
  contract text COLLATE "C" NOT NULL,
  version integer NOT NULL CHECK (version > 0),
  capabilities jsonb NOT NULL CHECK (jsonb_typeof(capabilities) = 'object'),
  CONSTRAINT schema_capabilities_pkey PRIMARY KEY (contract)
);
COMMENT ON TABLE ql3.schema_capabilities IS 'what this schema can do, by contract; written by the install and upgrade scripts only';
INSERT INTO ql3.schema_capabilities VALUES
  ('control-core', 7, '{"cluster_recovery_claim": 1}'),
  ('ql3', 1, '{"at_most_once_dispatch": 1, "protocol": 1, "recovery_claims": 1}');
CREATE TRIGGER own_rows BEFORE INSERT OR UPDATE OR DELETE ON ql3.schema_capabilities FOR EACH ROW
  WHEN (current_setting('session_replication_role') = 'replica') EXECUTE FUNCTION ql3.ql3_keep_own_rows();
ALTER TABLE ql3.schema_capabilities ENABLE ALWAYS TRIGGER own_rows;

CREATE TABLE ql3.recovery_sources (
  kind text COLLATE "C" NOT NULL CHECK (kind ~ '^[a-z][a-z0-9_]{0,62}$'),
  attached boolean NOT NULL,
  generation bigint NOT NULL CHECK (generation > 0),
  relation_schema text NOT NULL,
  relation_name text NOT NULL,
  relation_owner text NOT NULL,
  relation_owner_id oid NOT NULL,
  transition_schema text,
  transition_name text,
  max_failures integer CHECK (max_failures > 0),
  max_hold bigint CHECK (max_hold > 0),
  attached_at timestamptz NOT NULL,
  of_extension boolean NOT NULL DEFAULT false,
  protocol smallint NOT NULL DEFAULT 1,
  CONSTRAINT recovery_sources_pkey PRIMARY KEY (kind),
  CONSTRAINT recovery_sources_transition CHECK ((transition_schema IS NULL) = (transition_name IS NULL))
);
COMMENT ON TABLE ql3.recovery_sources IS 'one row per kind ever attached; the row survives detach';
CREATE TRIGGER own_rows BEFORE INSERT OR UPDATE ON ql3.recovery_sources FOR EACH ROW
  WHEN (NEW.of_extension AND current_setting('session_replication_role') = 'replica')
  EXECUTE FUNCTION ql3.ql3_keep_own_rows();
ALTER TABLE ql3.recovery_sources ENABLE ALWAYS TRIGGER own_rows;
COMMENT ON COLUMN ql3.recovery_sources.generation IS 'another one with each attach; hints of an earlier generation are void';
COMMENT ON COLUMN ql3.recovery_sources.max_hold IS 'microseconds; NULL = no bound';
COMMENT ON COLUMN ql3.recovery_sources.of_extension IS 'attached by the script of an extension, which attaches it again at restore';

-- What must survive detach, restore and the end of an extension that attached the kind: of every kind, ours too.
CREATE TABLE ql3.recovery_kinds (
  kind text COLLATE "C" NOT NULL CHECK (kind ~ '^[a-z][a-z0-9_]{0,62}$'),
  version_floor bigint NOT NULL DEFAULT 0 CHECK (version_floor >= 0),
  pruned_to text COLLATE "C",
  paused_at timestamptz,
  paused_by text,
  paused_reason text,
  protocol smallint NOT NULL DEFAULT 1,
  CONSTRAINT recovery_kinds_pkey PRIMARY KEY (kind),
  CONSTRAINT recovery_kinds_paused CHECK ((paused_at IS NULL) = (paused_by IS NULL) AND (paused_at IS NULL) = (paused_reason IS NULL))
);
COMMENT ON TABLE ql3.recovery_kinds IS 'one row per kind that was ever paused or pruned';
COMMENT ON COLUMN ql3.recovery_kinds.version_floor IS 'no version of this kind is handed out at or below it';
COMMENT ON COLUMN ql3.recovery_kinds.pruned_to IS 'the id at which the next ql3_prune goes on; NULL = at the start';

CREATE TABLE ql3.run_recovery_controls (
  kind text COLLATE "C" NOT NULL CHECK (kind ~ '^[a-z][a-z0-9_]{0,62}$'),
  id text COLLATE "C" NOT NULL CHECK (octet_length(id) BETWEEN 1 AND 255),
  state text COLLATE "C" NOT NULL,
  run_id text COLLATE "C" NOT NULL CHECK (octet_length(run_id) BETWEEN 1 AND 255),
  status text COLLATE "C",
  created_at timestamptz,
  lost_at timestamptz NOT NULL,
  observed_at timestamptz NOT NULL,
  owner text COLLATE "C",
  token_digest bytea,
  version bigint NOT NULL CHECK (version >= 0),
  claimed_at timestamptz,
  expires_at timestamptz,
  next_claim_at timestamptz,
  due_at timestamptz,
  failure_count integer NOT NULL CHECK (failure_count BETWEEN 0 AND 1000000),
  claim_mark bigint,
  ended_digest bytea,
  ended_result text COLLATE "C",
  detail text,
  protocol smallint NOT NULL DEFAULT 1,
  CONSTRAINT run_recovery_controls_pkey PRIMARY KEY (kind, id),
  CONSTRAINT run_recovery_controls_state CHECK (CASE state
    WHEN 'claimed' THEN owner IS NOT NULL AND token_digest IS NOT NULL AND octet_length(token_digest) = 32
      AND version > 0 AND claimed_at IS NOT NULL AND expires_at IS NOT NULL AND isfinite(expires_at)
      AND claim_mark IS NOT NULL AND next_claim_at IS NULL AND due_at IS NOT NULL
    WHEN 'available' THEN owner IS NULL AND token_digest IS NULL AND expires_at IS NULL AND claimed_at IS NULL
      AND claim_mark IS NULL AND next_claim_at IS NULL AND due_at IS NOT NULL
    WHEN 'manual' THEN owner IS NULL AND token_digest IS NULL AND expires_at IS NULL AND claimed_at IS NULL
      AND claim_mark IS NULL AND next_claim_at IS NULL AND due_at IS NULL
    WHEN 'retry' THEN token_digest IS NULL AND expires_at IS NULL AND claimed_at IS NULL
      AND claim_mark IS NULL AND next_claim_at IS NOT NULL AND isfinite(next_claim_at) AND due_at IS NOT NULL
    WHEN 'resolved' THEN owner IS NULL AND token_digest IS NULL AND expires_at IS NULL AND claimed_at IS NULL
      AND claim_mark IS NULL AND next_claim_at IS NOT NULL AND isfinite(next_claim_at)
    ELSE false END),
  CONSTRAINT run_recovery_controls_due CHECK (due_at IS NULL OR isfinite(due_at)),
  CONSTRAINT run_recovery_controls_ended CHECK ((ended_digest IS NULL) = (ended_result IS NULL)
    AND (ended_digest IS NULL OR octet_length(ended_digest) = 32))
) WITH (fillfactor = 70, autovacuum_vacuum_threshold = 1000, autovacuum_vacuum_scale_factor = 0.02,
  autovacuum_vacuum_cost_delay = 0);
COMMENT ON TABLE ql3.run_recovery_controls IS 'one row per target ever claimed: snapshot, state, claim, failure count';
COMMENT ON COLUMN ql3.run_recovery_controls.owner IS 'of a claim who holds it; of a retry who is to look next, if anybody';
COMMENT ON COLUMN ql3.run_recovery_controls.due_at IS 'when a claim looks at the row by itself; NULL = only when its source lists it again';
COMMENT ON COLUMN ql3.run_recovery_controls.claim_mark IS 'digest of the claiming transaction, to refuse its own settle';
COMMENT ON COLUMN ql3.run_recovery_controls.ended_digest IS 'digest of the call that ended the last claim, to recognise its repeat';

-- The one index that selection needs: claimable states by due time, and expiry of claims.
CREATE INDEX run_recovery_controls_due_idx ON ql3.run_recovery_controls (kind, due_at) WHERE due_at IS NOT NULL;
-- For people: what is parked. Written when a target is parked or released, and at no other time.
CREATE INDEX run_recovery_controls_parked_idx ON ql3.run_recovery_controls (kind, id) WHERE state = 'manual';

CREATE TABLE ql3.recovery_pages (
  token_digest bytea NOT NULL CHECK (octet_length(token_digest) = 32),
  owner text COLLATE "C" NOT NULL,
  page_size integer NOT NULL CHECK (page_size BETWEEN 1 AND 128),
  kinds text[],
  claimed_at timestamptz NOT NULL,
  forget_after timestamptz NOT NULL,
  over_seen_at timestamptz,
  target_kinds text[] NOT NULL,
  target_ids text[] NOT NULL,
  cursor_kinds text[] NOT NULL,
  cursor_lost_at timestamptz[] NOT NULL,
  cursor_ids text[] NOT NULL,
  protocol smallint NOT NULL DEFAULT 1,
  CONSTRAINT recovery_pages_pkey PRIMARY KEY (token_digest)
) WITH (autovacuum_vacuum_threshold = 200, autovacuum_vacuum_scale_factor = 0.02, autovacuum_vacuum_cost_delay = 0);
COMMENT ON TABLE ql3.recovery_pages IS 'one row per page handed out, until 10 minutes after its last expiry: a token claims once';
COMMENT ON COLUMN ql3.recovery_pages.cursor_kinds IS 'where discovery stood, to start from after a restart; a hint';
CREATE INDEX recovery_pages_claimed_at_idx ON ql3.recovery_pages (claimed_at);
CREATE INDEX recovery_pages_forget_after_idx ON ql3.recovery_pages (forget_after);

-- Hints, as those in shared memory: nothing is lost with them, so they are neither logged nor dumped.
CREATE UNLOGGED TABLE ql3.sweep_places (
  kind text COLLATE "C" NOT NULL,
  generation bigint NOT NULL,
  lost_at timestamptz NOT NULL,
  id text COLLATE "C" NOT NULL,
  CONSTRAINT sweep_places_pkey PRIMARY KEY (kind)
);
COMMENT ON TABLE ql3.sweep_places IS 'where the sweep stands, on a server that has no shared memory to give; empty elsewhere';

CREATE TABLE ql3.judgements (
  judgement_id bigint GENERATED BY DEFAULT AS IDENTITY,
  kind text COLLATE "C" NOT NULL,
  id text COLLATE "C" NOT NULL,
  version bigint NOT NULL,
  owner text COLLATE "C",
  run_id text COLLATE "C" NOT NULL,
  status text COLLATE "C",
  lost_at timestamptz NOT NULL,
  disposition text COLLATE "C" NOT NULL,
  verdict text COLLATE "C",
  note text,
  evidence jsonb,
  result text COLLATE "C" NOT NULL,
  failure_count integer NOT NULL,
  judged_at timestamptz NOT NULL,
  times integer NOT NULL DEFAULT 1 CHECK (times > 0),
  protocol smallint NOT NULL DEFAULT 1,
  CONSTRAINT judgements_pkey PRIMARY KEY (judgement_id)
);
COMMENT ON TABLE ql3.judgements IS 'how claims ended; prunable';
COMMENT ON COLUMN ql3.judgements.times IS 'how often in a row this was said of the same incident, the last time at judged_at';
-- The id first: it tells apart sooner than the kind, which all rows of a page share.
CREATE INDEX judgements_target_idx ON ql3.judgements (id, kind, judgement_id);

CREATE TABLE ql3.audit_events (
  event_id bigint NOT NULL,
  at timestamptz NOT NULL,
  actor text NOT NULL,
  role_set text NOT NULL,
  action text COLLATE "C" NOT NULL,
  kind text COLLATE "C",
  id text COLLATE "C",
  reason text,
  before jsonb,
  after jsonb,
  previous_digest bytea NOT NULL CHECK (octet_length(previous_digest) = 32),
  digest bytea NOT NULL CHECK (octet_length(digest) = 32),
  protocol smallint NOT NULL DEFAULT 1,
  CONSTRAINT audit_events_pkey PRIMARY KEY (event_id)
);
COMMENT ON TABLE ql3.audit_events IS 'acts of operators: append-only, each chained to the one before by digest';
CREATE INDEX audit_events_target_idx ON ql3.audit_events (kind, id, event_id);

CREATE FUNCTION ql3.ql3_refuse_change()
  RETURNS trigger LANGUAGE c VOLATILE PARALLEL UNSAFE SET search_path = pg_catalog, pg_temp
  AS 'MODULE_PATHNAME', 'ql3_refuse_change';
COMMENT ON FUNCTION ql3.ql3_refuse_change IS 'trigger: the table is append-only';
CREATE TRIGGER append_only BEFORE UPDATE OR DELETE OR TRUNCATE ON ql3.audit_events
  FOR EACH STATEMENT EXECUTE FUNCTION ql3.ql3_refuse_change();

-- A role is known by its oid, which a rename leaves and a new role of an old name has not. A dump names it, and where it is
-- restored the oid is found anew; a column of type regrole would refuse the whole table there when one role is missing.
-- IMMUTABLE so that the column can be generated: what counts is the role of that name when the row was written.
CREATE FUNCTION ql3.role_called(role_name text)
  RETURNS oid LANGUAGE sql IMMUTABLE PARALLEL SAFE SET search_path = pg_catalog, pg_temp
  AS $$ SELECT coalesce((SELECT r.oid FROM pg_roles AS r WHERE r.rolname = role_name), 0) $$;
COMMENT ON FUNCTION ql3.role_called IS 'the role that has this name now, 0 = none; for ql3.granted_profiles';

CREATE TABLE ql3.granted_profiles (
  role_name text NOT NULL,
  profile text COLLATE "C" NOT NULL CHECK (profile IN ('runtime', 'observer', 'operator', 'backup')),
  kinds text[] CHECK (cardinality(kinds) > 0),
  granted_at timestamptz NOT NULL,
  role oid NOT NULL GENERATED ALWAYS AS (ql3.role_called(role_name)) STORED,
  CONSTRAINT granted_profiles_pkey PRIMARY KEY (role, role_name, profile)
);
COMMENT ON TABLE ql3.granted_profiles IS 'what ql3_grant gave to whom';
COMMENT ON COLUMN ql3.granted_profiles.role_name IS 'as the role was called then';
COMMENT ON COLUMN ql3.granted_profiles.kinds IS 'NULL = every kind';

-- Every view asks it of each row. A view's functions run as its reader, so this one is granted with every profile.
CREATE FUNCTION ql3.may_see(kind text)
  RETURNS boolean LANGUAGE c STABLE PARALLEL SAFE AS 'MODULE_PATHNAME', 'ql3_may_see';
COMMENT ON FUNCTION ql3.may_see IS 'whether the caller has a profile for the kind; of NULL: for every kind';

-- Dispatch --------------------------------------------------------------------------------------------------------

-- Made by CREATE EXTENSION and never dumped: a restored copy is another installation.
CREATE TABLE ql3.installation (
  installation uuid NOT NULL,
  only_one boolean NOT NULL DEFAULT true CHECK (only_one),
  CONSTRAINT installation_pkey PRIMARY KEY (only_one)
);
COMMENT ON TABLE ql3.installation IS 'the id of this installation; part of its lineage';
INSERT INTO ql3.installation VALUES (gen_random_uuid());
CREATE TRIGGER own_rows BEFORE INSERT OR UPDATE OR DELETE ON ql3.installation FOR EACH ROW
  WHEN (current_setting('session_replication_role') = 'replica') EXECUTE FUNCTION ql3.ql3_keep_own_rows();
ALTER TABLE ql3.installation ENABLE ALWAYS TRIGGER own_rows;

CREATE TABLE ql3.dispatch_lineage (
  lineage uuid NOT NULL,
  system_identifier text COLLATE "C" NOT NULL,
  timeline bigint NOT NULL CHECK (timeline > 0),
  database oid NOT NULL,
  installation uuid NOT NULL,
  seen_at timestamptz NOT NULL,
  protocol smallint NOT NULL DEFAULT 1,
  CONSTRAINT dispatch_lineage_pkey PRIMARY KEY (lineage),
  CONSTRAINT dispatch_lineage_key UNIQUE (system_identifier, timeline, database, installation)
);
COMMENT ON TABLE ql3.dispatch_lineage IS 'the databases that wrote dispatches; one that is neither live nor confirmed halts dispatch';

CREATE TABLE ql3.dispatch_confirmations (
  confirmation uuid NOT NULL DEFAULT gen_random_uuid(),
  lineage uuid NOT NULL,
  covered uuid[] NOT NULL,
  method text COLLATE "C" NOT NULL CHECK (method IN ('synchronous', 'drained')),
  reason text NOT NULL,
  actor text NOT NULL,
  confirmed_at timestamptz NOT NULL,
  protocol smallint NOT NULL DEFAULT 1,
  CONSTRAINT dispatch_confirmations_pkey PRIMARY KEY (confirmation)
);
CREATE TRIGGER append_only BEFORE UPDATE OR DELETE OR TRUNCATE ON ql3.dispatch_confirmations
  FOR EACH STATEMENT EXECUTE FUNCTION ql3.ql3_refuse_change();
COMMENT ON TABLE ql3.dispatch_confirmations IS 'append-only: what an operator asserted about the gap behind a promotion or restore';

CREATE TABLE ql3.dispatch_halts (
  halt uuid NOT NULL,
  reason text NOT NULL,
  actor text NOT NULL,
  role_set text NOT NULL,
  halted_at timestamptz NOT NULL,
  ended_at timestamptz,
  ended_by text,
  ended_reason text,
  protocol smallint NOT NULL DEFAULT 1,
  CONSTRAINT dispatch_halts_pkey PRIMARY KEY (halt),
  CONSTRAINT dispatch_halts_ended CHECK ((ended_at IS NULL) = (ended_by IS NULL) AND (ended_at IS NULL) = (ended_reason IS NULL))
);
COMMENT ON TABLE ql3.dispatch_halts IS 'halts by hand; each ends only by its own ql3_unhalt_dispatch';
CREATE INDEX dispatch_halts_standing_idx ON ql3.dispatch_halts (halt) WHERE ended_at IS NULL;

CREATE TABLE ql3.dispatches (
  attempt uuid NOT NULL,
  request_uid text COLLATE "C" NOT NULL CHECK (octet_length(request_uid) BETWEEN 1 AND 255),
  item text COLLATE "C" NOT NULL CHECK (octet_length(item) BETWEEN 1 AND 255),
  attempt_no integer NOT NULL CHECK (attempt_no > 0),
  state text COLLATE "C" NOT NULL,
  action text COLLATE "C" CHECK (action ~ '^[a-z][a-z0-9_]{0,62}$'),
  arguments jsonb CHECK (jsonb_typeof(arguments) = 'object'),
  writer text COLLATE "C" NOT NULL,
  token_digest bytea NOT NULL CHECK (octet_length(token_digest) = 32),
  permit_digest bytea CHECK (octet_length(permit_digest) = 32),
  lineage uuid NOT NULL,
  claimed_at timestamptz NOT NULL,
  permitted_at timestamptz,
  observe_after bigint NOT NULL CHECK (observe_after > 0),
  observe_at timestamptz NOT NULL,
  writer_outcome text COLLATE "C",
  judged_outcome text COLLATE "C",
  override_outcome text COLLATE "C",
  concluded_at timestamptz,
  contradicted boolean NOT NULL DEFAULT false,
  disagrees boolean NOT NULL GENERATED ALWAYS AS (contradicted
    OR coalesce(writer_outcome = 'not_sent' AND (judged_outcome = 'unknown' OR override_outcome = 'unknown'), false)
    OR coalesce(nullif(writer_outcome, 'unknown') <> nullif(judged_outcome, 'unknown'), false)
    OR coalesce(nullif(writer_outcome, 'unknown') <> nullif(override_outcome, 'unknown'), false)
    OR coalesce(nullif(judged_outcome, 'unknown') <> nullif(override_outcome, 'unknown'), false)) STORED,
  detail text,
  protocol smallint NOT NULL DEFAULT 1,
  CONSTRAINT dispatches_pkey PRIMARY KEY (attempt),
  CONSTRAINT dispatches_token_key UNIQUE (request_uid, item, token_digest),
  CONSTRAINT dispatches_order_key UNIQUE (request_uid, item, attempt_no),
  CONSTRAINT dispatches_identity CHECK ((action IS NULL) = (arguments IS NULL) AND (action IS NOT NULL OR state = 'released')),
  CONSTRAINT dispatches_permit CHECK ((permit_digest IS NULL) = (permitted_at IS NULL)),
  CONSTRAINT dispatches_facts CHECK (
        (writer_outcome IS NULL OR writer_outcome IN ('succeeded', 'failed', 'unknown', 'not_sent'))
    AND (judged_outcome IS NULL OR judged_outcome IN ('succeeded', 'failed', 'unknown', 'not_sent'))
    AND (override_outcome IS NULL OR override_outcome IN ('succeeded', 'failed', 'unknown', 'not_sent'))),
  CONSTRAINT dispatches_state CHECK (CASE state
    WHEN 'claimed' THEN coalesce(writer_outcome, 'unknown') = 'unknown' AND judged_outcome IS NULL AND override_outcome IS NULL
      AND concluded_at IS NULL
    WHEN 'released' THEN concluded_at IS NOT NULL
    WHEN 'succeeded' THEN concluded_at IS NOT NULL
      AND (writer_outcome = 'succeeded' OR judged_outcome = 'succeeded' OR override_outcome = 'succeeded')
    WHEN 'failed' THEN concluded_at IS NOT NULL
      AND (writer_outcome = 'failed' OR judged_outcome = 'failed' OR override_outcome = 'failed')
    WHEN 'not_sent' THEN concluded_at IS NOT NULL
      AND (writer_outcome = 'not_sent' OR judged_outcome = 'not_sent' OR override_outcome = 'not_sent')
    WHEN 'unknown' THEN concluded_at IS NOT NULL AND (judged_outcome = 'unknown' OR override_outcome = 'unknown')
    ELSE false END)
) WITH (fillfactor = 80);
COMMENT ON TABLE ql3.dispatches IS 'one row per attempt: one token''s try at one (request, item); released ones stay';
COMMENT ON COLUMN ql3.dispatches.observe_after IS 'microseconds';
COMMENT ON COLUMN ql3.dispatches.disagrees IS 'the facts cannot all be true';
COMMENT ON COLUMN ql3.dispatches.contradicted IS 'a released token said later that it had called';
CREATE INDEX dispatches_unreleased_idx ON ql3.dispatches (request_uid, item) WHERE state <> 'released';
CREATE INDEX dispatches_observe_idx ON ql3.dispatches (observe_at, attempt) WHERE state = 'claimed';
-- What somebody has to look at: undecided, disagreeing, or perhaps a second attempt that stands for its item.
CREATE INDEX dispatches_attention_idx ON ql3.dispatches (request_uid, item, attempt_no)
  WHERE state = 'unknown' OR disagrees OR (attempt_no > 1 AND state <> 'released');
CREATE INDEX dispatches_decided_idx ON ql3.dispatches (concluded_at, attempt)
  WHERE state IN ('succeeded', 'failed', 'not_sent', 'released');

-- Tokens that were given up and never claimed: a bounded number of them is kept.
CREATE INDEX dispatches_spent_idx ON ql3.dispatches (concluded_at) WHERE action IS NULL AND NOT disagrees;

-- What is left of a decided attempt after prune, for ever: enough to refuse its item and its token, and no content.
CREATE TABLE ql3.dispatch_tombstones (
  request_digest bytea NOT NULL CHECK (octet_length(request_digest) = 32),
  item_digest bytea NOT NULL CHECK (octet_length(item_digest) = 32),
  token_digest bytea NOT NULL CHECK (octet_length(token_digest) = 32),
  identity_digest bytea CHECK (octet_length(identity_digest) = 32),
  attempt uuid NOT NULL,
  attempt_no integer NOT NULL CHECK (attempt_no > 0),
  state text COLLATE "C" NOT NULL CHECK (state IN ('succeeded', 'failed', 'not_sent', 'released')),
  writer text COLLATE "C" NOT NULL,
  permitted boolean NOT NULL,
  writer_outcome text COLLATE "C" CHECK (writer_outcome IN ('succeeded', 'failed', 'unknown', 'not_sent')),
  judged_outcome text COLLATE "C" CHECK (judged_outcome IN ('succeeded', 'failed', 'unknown', 'not_sent')),
  override_outcome text COLLATE "C" CHECK (override_outcome IN ('succeeded', 'failed', 'unknown', 'not_sent')),
  contradicted boolean NOT NULL,
  claimed_at timestamptz NOT NULL,
  concluded_at timestamptz NOT NULL,
  pruned_at timestamptz NOT NULL,
  protocol smallint NOT NULL DEFAULT 1,
  disagrees boolean NOT NULL GENERATED ALWAYS AS (contradicted
    OR coalesce(writer_outcome = 'not_sent' AND (judged_outcome = 'unknown' OR override_outcome = 'unknown'), false)
    OR coalesce(nullif(writer_outcome, 'unknown') <> nullif(judged_outcome, 'unknown'), false)
    OR coalesce(nullif(writer_outcome, 'unknown') <> nullif(override_outcome, 'unknown'), false)
    OR coalesce(nullif(judged_outcome, 'unknown') <> nullif(override_outcome, 'unknown'), false)) STORED,
  request_uid text COLLATE "C",
  item text COLLATE "C",
  CONSTRAINT dispatch_tombstones_pkey PRIMARY KEY (request_digest, item_digest, token_digest)
);
COMMENT ON TABLE ql3.dispatch_tombstones IS 'what ql3_prune leaves of a decided attempt; only ql3_forget removes it';
COMMENT ON COLUMN ql3.dispatch_tombstones.item_digest IS 'of request and item together';
COMMENT ON COLUMN ql3.dispatch_tombstones.identity_digest IS 'of action and arguments; NULL where the attempt had none';
COMMENT ON COLUMN ql3.dispatch_tombstones.disagrees IS 'the facts cannot all be true: its writer spoke after it was pruned';
COMMENT ON COLUMN ql3.dispatch_tombstones.request_uid IS 'with item, only where the facts disagree: somebody has to look';
CREATE UNIQUE INDEX dispatch_tombstones_attention_idx ON ql3.dispatch_tombstones (attempt) WHERE disagrees;

-- The lineage that this server writes now. NULL on a standby, which writes none.
CREATE TYPE ql3.lineage AS (system_identifier text, timeline integer, database oid, installation uuid);
COMMENT ON TYPE ql3.lineage IS 'what tells one history of a database from another';
CREATE FUNCTION ql3.ql3_live_lineage()
  RETURNS ql3.lineage LANGUAGE c STABLE PARALLEL RESTRICTED
  SET search_path = pg_catalog, pg_temp AS 'MODULE_PATHNAME', 'ql3_live_lineage';
COMMENT ON FUNCTION ql3.ql3_live_lineage IS 'the lineage that this server writes now; NULL on a standby';

-- From the install on, so that a standby promoted before the first dispatch was replicated halts too.
INSERT INTO ql3.dispatch_lineage
  SELECT gen_random_uuid(), live.system_identifier, live.timeline, live.database, live.installation, statement_timestamp()
    FROM ql3.ql3_live_lineage() AS live;

-- The built-in source: attempts that outlived their writer's time. Recovery observes them and never sends.
CREATE VIEW ql3.dispatch_candidates AS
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
COMMENT ON VIEW ql3.dispatch_candidates IS 'the source of kind dispatch';
INSERT INTO ql3.recovery_sources (kind, attached, generation, relation_schema, relation_name, relation_owner, relation_owner_id, max_hold,
    attached_at, of_extension)
  SELECT 'dispatch', true, (('x' || substr(md5(installation::text), 1, 15))::bit(60)::bigint) | 1, 'ql3', 'dispatch_candidates', pg_get_userbyid(c.relowner), c.relowner, 3600000000, statement_timestamp(), true
    FROM pg_class AS c, ql3.installation WHERE c.oid = 'ql3.dispatch_candidates'::regclass;

-- Views -----------------------------------------------------------------------------------------------------------

-- What people on call look at. A view reads as its owner; who may read it is in ql3_grant, and each shows the kinds that its
-- reader has: as a security barrier, or a cheap function of the reader's own would be handed the other rows first. Work is
-- bounded where a table can grow without bound: by index, and up to a stated number of rows. No index serves an order that
-- is asked of a barrier, so history and audit come with theirs. No token and no digest of one is in any.

-- One target is counted once: what is due by its due time, what is parked by its own index.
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
  'known targets by kind and state, with the age of the oldest; expired = claimed by an owner that vanished; at most 10,000 due and 10,000 parked ones of a kind are counted (more says that there are more). What no claim has met yet is in ql3_observe';

-- A renewal leaves the due time at most 5 minutes behind, so live claims are found by it.
CREATE VIEW ql3.claims WITH (security_barrier) AS
  SELECT r.kind, r.id, r.owner, r.version, r.run_id, r.status, r.lost_at, r.claimed_at, r.expires_at,
         r.expires_at - statement_timestamp() AS lease_left, statement_timestamp() - r.claimed_at AS held_for,
         r.failure_count
    FROM ql3.recovery_sources AS s
    JOIN ql3.run_recovery_controls AS r ON r.kind = s.kind AND r.due_at > statement_timestamp() - interval '5 min'
   WHERE r.state = 'claimed' AND ql3.may_see(s.kind);
COMMENT ON VIEW ql3.claims IS
  'who judges what now, and claims that ran out in the last 2 minutes at least; older ones are state expired in ql3.backlog';

CREATE VIEW ql3.parked WITH (security_barrier) AS
  SELECT r.kind, r.id, r.version, r.run_id, r.status, r.lost_at, r.failure_count, r.detail AS reason,
         greatest((SELECT j.judged_at FROM ql3.judgements AS j WHERE j.kind = r.kind AND j.id = r.id
                    ORDER BY j.judgement_id DESC LIMIT 1),
                  (SELECT e.at FROM ql3.audit_events AS e WHERE e.kind = r.kind AND e.id = r.id
                    ORDER BY e.event_id DESC LIMIT 1)) AS parked_at
    FROM ql3.run_recovery_controls AS r WHERE r.state = 'manual' AND ql3.may_see(r.kind);
COMMENT ON VIEW ql3.parked IS
  'targets no claim takes until ql3_release, each with its reason; parked_at is NULL when the history of it was pruned';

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
  'of each kind the 20 targets that failed most among the 10,000 that are due first, with the limits of their source';

-- Why nothing new may be dispatched; empty = it may. The test of a promotion needs a server that writes.
CREATE VIEW ql3.dispatch_halted WITH (security_barrier) AS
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
COMMENT ON VIEW ql3.dispatch_halted IS
  'what halts dispatch now: halts by hand, and lineages nobody confirmed; empty = nothing does (a standby cannot tell of lineages)';

-- A pruned attempt that stands beside another of its item is known by the digests that C++ makes (dispatch/tombstones.cpp).
CREATE VIEW ql3.dispatches_open WITH (security_barrier) AS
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
COMMENT ON VIEW ql3.dispatches_open IS
  'attempts that are not decided, or whose facts conflict, pruned ones too: claimed, in flight, overdue (recovery looks), unknown, conflict; halted says that nothing new may start';

CREATE VIEW ql3.history WITH (security_barrier) AS
  SELECT j.judgement_id, j.kind, j.id, j.version, j.owner, j.run_id, j.status, j.lost_at, j.disposition, j.verdict, j.note,
         j.evidence, j.result, j.failure_count, j.judged_at, j.times
    FROM ql3.judgements AS j WHERE ql3.may_see(j.kind) ORDER BY j.judgement_id DESC;
COMMENT ON VIEW ql3.history IS 'how claims ended, the latest first; prunable';

-- An event is sound when its digest is that of its content and it follows the one before: a row that was edited, added or
-- removed shows. The end of the chain is anchored by a digest kept elsewhere. session/audit.cpp writes the same expression.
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
  'what operators did: who, when, why, before, after; sound = false where the chain was tampered with';

-- As the extension's owner: a role without pg_monitor sees no other session's horizon.
CREATE FUNCTION ql3.ql3_horizon()
  RETURNS TABLE (holder text, name text, role text, since timestamptz, age interval, transactions bigint)
  LANGUAGE sql STABLE PARALLEL RESTRICTED SECURITY DEFINER ROWS 10 SET search_path = pg_catalog, pg_temp AS $$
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
COMMENT ON FUNCTION ql3.ql3_horizon IS
  'who keeps VACUUM from removing dead rows of our tables, and for how long; the worst first';

-- Row types of results: columns can be added later without dropping a function and its grants ---------------------

CREATE TYPE ql3.claimed_target AS (
  kind text, id text, run_id text, status text, created_at timestamptz, lost_at timestamptz, observed_at timestamptz,
  owner text, token uuid, version bigint, expires_at timestamptz, lease_left interval, failure_count integer,
  source jsonb
);
COMMENT ON TYPE ql3.claimed_target IS 'a row of ql3_claim';

CREATE TYPE ql3.target_result AS (ordinal integer, kind text, id text, result text);
COMMENT ON TYPE ql3.target_result IS 'what became of one input position of a page function';

CREATE TYPE ql3.incident AS (run_id text, lost_at timestamptz);
COMMENT ON TYPE ql3.incident IS 'what a verdict is about: the row of ql3_require_fence';

CREATE TYPE ql3.observed_target AS (
  kind text, id text, run_id text, status text, created_at timestamptz, lost_at timestamptz, observed_at timestamptz,
  state text, owner text, version bigint, expires_at timestamptz, next_claim_at timestamptz, failure_count integer,
  source jsonb, claimable boolean, has_more boolean, detail text
);
COMMENT ON TYPE ql3.observed_target IS 'a row of ql3_observe';

CREATE TYPE ql3.observed_control AS (
  state text, owner text, version bigint, expires_at timestamptz, next_claim_at timestamptz, failure_count integer,
  listed boolean, held boolean
);
COMMENT ON TYPE ql3.observed_control IS 'the row of ql3_observe_one';

CREATE TYPE ql3.explanation AS (topic text, text text, command text);
COMMENT ON TYPE ql3.explanation IS 'a row of ql3_explain';

CREATE TYPE ql3.dispatch_verdict AS (verdict text, state text, claimed_at timestamptz, detail text);
COMMENT ON TYPE ql3.dispatch_verdict IS 'the row of ql3_dispatch_claim';

CREATE TYPE ql3.observed_dispatch AS (
  attempt uuid, state text, held boolean, permitted boolean, outcome text, writer_outcome text, judged_outcome text,
  override_outcome text, conflict boolean, action text, arguments jsonb, writer text, claimed_at timestamptz,
  permitted_at timestamptz, concluded_at timestamptz, detail text
);
COMMENT ON TYPE ql3.observed_dispatch IS 'the row of ql3_dispatch_observe';

-- Sources (operator) ----------------------------------------------------------------------------------------------

--: the caller must own the relation, and only as the caller can that be asked.
CREATE FUNCTION ql3.ql3_attach_source(kind text, relation regclass, transition regprocedure DEFAULT NULL,
    max_failures integer DEFAULT NULL, max_hold interval DEFAULT '1 h', allow_slow boolean DEFAULT false)
  RETURNS void LANGUAGE c VOLATILE PARALLEL UNSAFE SET search_path = pg_catalog, pg_temp
  AS 'MODULE_PATHNAME', 'ql3_attach_source';
COMMENT ON FUNCTION ql3.ql3_attach_source IS
  'makes a view or table the source of a kind. The caller must own it and the transition. max_failures: parked after so many '
  '(NULL = never); max_hold: how long one claim may be prolonged (NULL = for ever); allow_slow: also without an index on '
  'lost_at, and every claim reads the whole relation. To change anything, detach and attach again in one transaction';

CREATE FUNCTION ql3.ql3_detach_source(kind text)
  RETURNS void LANGUAGE c VOLATILE PARALLEL UNSAFE SET search_path = pg_catalog, pg_temp
  AS 'MODULE_PATHNAME', 'ql3_detach_source';
COMMENT ON FUNCTION ql3.ql3_detach_source IS
  'ends a source. What is known of its targets stays, so attaching it again never gives a version twice';

CREATE FUNCTION ql3.ql3_run_as_owner(relation regclass, statements text)
  RETURNS void LANGUAGE c VOLATILE PARALLEL UNSAFE SET search_path = pg_catalog, pg_temp
  AS 'MODULE_PATHNAME', 'ql3_run_as_owner';
COMMENT ON FUNCTION ql3.ql3_run_as_owner IS
  'runs statements as the owner of a relation, for who may act as him. What code of his they meet cannot take the caller''s '
  'rights, as it could after SET ROLE; temporary objects, SET ROLE and deferred triggers are refused. For presets';

-- Both answer 'unchanged' where it was so already; the first pause's reason stays.
CREATE FUNCTION ql3.ql3_pause(kind text, reason text)
  RETURNS text LANGUAGE c VOLATILE PARALLEL UNSAFE SET search_path = pg_catalog, pg_temp
  AS 'MODULE_PATHNAME', 'ql3_pause';
COMMENT ON FUNCTION ql3.ql3_pause IS
  'stops claims and conclusions of a kind, or of every attached one (NULL), until ql3_resume: paused or unchanged';

CREATE FUNCTION ql3.ql3_resume(kind text, reason text)
  RETURNS text LANGUAGE c VOLATILE PARALLEL UNSAFE SET search_path = pg_catalog, pg_temp
  AS 'MODULE_PATHNAME', 'ql3_resume';
COMMENT ON FUNCTION ql3.ql3_resume IS 'ends the pause of a kind, or every pause (NULL): resumed or unchanged';

-- Recovery (runtime) ----------------------------------------------------------------------------------------------

CREATE FUNCTION ql3.ql3_claim(owner text, page_size integer DEFAULT 16, lease interval DEFAULT '30 s',
    token uuid DEFAULT NULL, kinds text[] DEFAULT NULL)
  RETURNS SETOF ql3.claimed_target LANGUAGE c VOLATILE PARALLEL UNSAFE COST 1000 ROWS 16
  SET search_path = pg_catalog, pg_temp AS 'MODULE_PATHNAME', 'ql3_claim';
COMMENT ON FUNCTION ql3.ql3_claim IS
  'hands out up to page_size targets to judge, the oldest loss first, for the length of the lease. kinds NULL = every kind '
  'that the caller may judge. Bring a token of your own where a reply may be lost: a repeat with it returns what is still '
  'held and takes nothing new. No row = nothing to claim now; a source that cannot be read is a WARNING';

CREATE FUNCTION ql3.ql3_renew(kind text, id text, owner text, token uuid, version bigint,
    lease interval DEFAULT '30 s')
  RETURNS text LANGUAGE c VOLATILE PARALLEL UNSAFE COST 100
  SET search_path = pg_catalog, pg_temp AS 'MODULE_PATHNAME', 'ql3_renew';
COMMENT ON FUNCTION ql3.ql3_renew IS
  'prolongs a claim under its fence, at most to max_hold: renewed, fenced, or stale when its incident is over. Renew every '
  'third of the lease';

CREATE FUNCTION ql3.ql3_renew_page(owner text, token uuid, kinds text[], ids text[], versions bigint[],
    lease interval DEFAULT '30 s')
  RETURNS SETOF ql3.target_result LANGUAGE c VOLATILE PARALLEL UNSAFE COST 1000 ROWS 16
  SET search_path = pg_catalog, pg_temp AS 'MODULE_PATHNAME', 'ql3_renew_page';
COMMENT ON FUNCTION ql3.ql3_renew_page IS
  'prolongs several claims of one page: renewed, fenced or stale, in input order';

CREATE FUNCTION ql3.ql3_settle(kind text, id text, owner text, token uuid, version bigint, disposition text,
    delay interval DEFAULT NULL, note text DEFAULT NULL)
  RETURNS text LANGUAGE c VOLATILE PARALLEL UNSAFE COST 100
  SET search_path = pg_catalog, pg_temp AS 'MODULE_PATHNAME', 'ql3_settle';
COMMENT ON FUNCTION ql3.ql3_settle IS
  'ends a claim under its fence: resolved (over, unless its source lists it still or again), retry (after delay) or manual '
  '(until somebody releases it). Answers settled or fenced';

CREATE FUNCTION ql3.ql3_settle_page(owner text, token uuid, kinds text[], ids text[], versions bigint[],
    dispositions text[], delays interval[] DEFAULT NULL, notes text[] DEFAULT NULL, next_owners text[] DEFAULT NULL)
  RETURNS SETOF ql3.target_result LANGUAGE c VOLATILE PARALLEL UNSAFE COST 1000 ROWS 16
  SET search_path = pg_catalog, pg_temp AS 'MODULE_PATHNAME', 'ql3_settle_page';
COMMENT ON FUNCTION ql3.ql3_settle_page IS
  'ends several claims of one page: settled or fenced, in input order. next_owners: who is to look next, after a retry: an '
  'owner, or what stands before its first colon. Others leave it alone until 10 s after its time; only then it counts as a failure';

CREATE FUNCTION ql3.ql3_give_back(owner text, token uuid, kinds text[], ids text[], versions bigint[])
  RETURNS SETOF ql3.target_result LANGUAGE c VOLATILE PARALLEL UNSAFE COST 1000 ROWS 16
  SET search_path = pg_catalog, pg_temp AS 'MODULE_PATHNAME', 'ql3_give_back';
COMMENT ON FUNCTION ql3.ql3_give_back IS
  'returns targets that were not started: claimable at once, not counted; released or fenced';

CREATE FUNCTION ql3.ql3_conclude(kind text, id text, owner text, token uuid, version bigint, verdict text,
    evidence jsonb DEFAULT NULL)
  RETURNS text LANGUAGE c VOLATILE PARALLEL UNSAFE COST 1000
  SET search_path = pg_catalog, pg_temp AS 'MODULE_PATHNAME', 'ql3_conclude';
COMMENT ON FUNCTION ql3.ql3_conclude IS
  'calls the source''s transition for the incident that was claimed and ends the claim, in one transaction under the fence: '
  'concluded; stale when the incident is over or the transition said no; or fenced. An error of the transition changes '
  'nothing';

CREATE FUNCTION ql3.ql3_conclude_page(owner text, token uuid, kinds text[], ids text[], versions bigint[],
    verdicts text[], evidences jsonb[] DEFAULT NULL)
  RETURNS SETOF ql3.target_result LANGUAGE c VOLATILE PARALLEL UNSAFE COST 10000 ROWS 16
  SET search_path = pg_catalog, pg_temp AS 'MODULE_PATHNAME', 'ql3_conclude_page';
COMMENT ON FUNCTION ql3.ql3_conclude_page IS
  'concludes several claims of one page in one commit, each by itself: concluded, stale, fenced, or failed (the transition '
  'raised: tried again later). later, paused, blind and no_transition: nothing changed and the claim is held; call again with '
  'those that are later';

CREATE FUNCTION ql3.ql3_require_fence(kind text, id text, owner text, token uuid, version bigint)
  RETURNS SETOF ql3.incident LANGUAGE c VOLATILE PARALLEL UNSAFE COST 100 ROWS 1
  SET search_path = pg_catalog, pg_temp AS 'MODULE_PATHNAME', 'ql3_require_fence';
COMMENT ON FUNCTION ql3.ql3_require_fence IS
  'for a change of your own in your transaction: raises when the claim is not held or its incident is over, else holds it to '
  'the end. Compare run_id and lost_at in your UPDATE';

CREATE FUNCTION ql3.ql3_observe(page_size integer DEFAULT 16, kinds text[] DEFAULT NULL)
  RETURNS SETOF ql3.observed_target LANGUAGE c VOLATILE PARALLEL UNSAFE COST 1000 ROWS 16
  SET search_path = pg_catalog, pg_temp AS 'MODULE_PATHNAME', 'ql3_observe';
COMMENT ON FUNCTION ql3.ql3_observe IS
  'what the sources list now, the oldest first, and whether a claim would take it. State blind: a source that cannot be read, '
  'or a row that cannot be a target. Reads only, also on a standby; no row on a primary = nothing is left';

CREATE FUNCTION ql3.ql3_observe_one(kind text, id text, token uuid DEFAULT NULL)
  RETURNS SETOF ql3.observed_control LANGUAGE c VOLATILE PARALLEL UNSAFE COST 100 ROWS 1
  SET search_path = pg_catalog, pg_temp AS 'MODULE_PATHNAME', 'ql3_observe_one';
COMMENT ON FUNCTION ql3.ql3_observe_one IS
  'where one target stands; held tells whether the token holds it now, the way to find out after a lost reply';

CREATE FUNCTION ql3.ql3_explain(kind text, id text)
  RETURNS SETOF ql3.explanation LANGUAGE c STABLE PARALLEL UNSAFE COST 1000 ROWS 10
  SET search_path = pg_catalog, pg_temp AS 'MODULE_PATHNAME', 'ql3_explain';
COMMENT ON FUNCTION ql3.ql3_explain IS
  'why a target or dispatch stands where it stands, and the calls that change it, to be pasted; also on a standby';

-- Operators -------------------------------------------------------------------------------------------------------

CREATE FUNCTION ql3.ql3_release(kind text, id text, version bigint, reason text)
  RETURNS text LANGUAGE c VOLATILE PARALLEL UNSAFE
  SET search_path = pg_catalog, pg_temp AS 'MODULE_PATHNAME', 'ql3_release';
COMMENT ON FUNCTION ql3.ql3_release IS
  'makes a parked or waiting target claimable now, with a clean count: released, or stale when it is not at this version any '
  'more';

CREATE FUNCTION ql3.ql3_park(kind text, id text, version bigint, reason text)
  RETURNS text LANGUAGE c VOLATILE PARALLEL UNSAFE
  SET search_path = pg_catalog, pg_temp AS 'MODULE_PATHNAME', 'ql3_park';
COMMENT ON FUNCTION ql3.ql3_park IS
  'takes a target out of claiming, also out of a live claim, whose holder is fenced then: parked or stale';

CREATE FUNCTION ql3.ql3_release_page(kinds text[], ids text[], versions bigint[], reason text)
  RETURNS SETOF ql3.target_result LANGUAGE c VOLATILE PARALLEL UNSAFE COST 1000 ROWS 16
  SET search_path = pg_catalog, pg_temp AS 'MODULE_PATHNAME', 'ql3_release_page';
COMMENT ON FUNCTION ql3.ql3_release_page IS
  'makes several parked or waiting targets claimable now: released or stale, in input order';

CREATE FUNCTION ql3.ql3_import(kind text, ids text[], states text[], failure_counts integer[], reason text)
  RETURNS SETOF ql3.target_result LANGUAGE c VOLATILE PARALLEL UNSAFE COST 1000 ROWS 16
  SET search_path = pg_catalog, pg_temp AS 'MODULE_PATHNAME', 'ql3_import';
COMMENT ON FUNCTION ql3.ql3_import IS
  'takes over what another table knew: states are available, retry, manual, claimed or resolved. Answers imported, known '
  '(nothing changed) or not_listed, in input order';

CREATE FUNCTION ql3.ql3_prune(older_than interval, batch integer DEFAULT 1000)
  RETURNS bigint LANGUAGE c VOLATILE PARALLEL UNSAFE COST 1000
  SET search_path = pg_catalog, pg_temp AS 'MODULE_PATHNAME', 'ql3_prune';
COMMENT ON FUNCTION ql3.ql3_prune IS
  'removes up to batch rows of what is over for so long; decided dispatches leave a tombstone; repeat until 0';

CREATE FUNCTION ql3.ql3_forget(request_uid text, reason text)
  RETURNS bigint LANGUAGE c VOLATILE PARALLEL UNSAFE
  SET search_path = pg_catalog, pg_temp AS 'MODULE_PATHNAME', 'ql3_forget';
COMMENT ON FUNCTION ql3.ql3_forget IS
  'removes the tombstones of a request, so that its items can be dispatched anew; repeat until 0';

CREATE FUNCTION ql3.ql3_grant(role regrole, profile text, kinds text[] DEFAULT NULL)
  RETURNS void LANGUAGE c VOLATILE PARALLEL UNSAFE
  SET search_path = pg_catalog, pg_temp AS 'MODULE_PATHNAME', 'ql3_grant';
COMMENT ON FUNCTION ql3.ql3_grant IS
  'gives a role the profile runtime, observer, operator or backup, for these kinds or for every kind (NULL); extension owner only';

CREATE FUNCTION ql3.ql3_revoke(role regrole, profile text, kinds text[] DEFAULT NULL)
  RETURNS void LANGUAGE c VOLATILE PARALLEL UNSAFE
  SET search_path = pg_catalog, pg_temp AS 'MODULE_PATHNAME', 'ql3_revoke';
COMMENT ON FUNCTION ql3.ql3_revoke IS
  'takes a profile away, whole (NULL) or for these kinds; extension owner only';

-- Dispatch (runtime, then operators) -------------------------------------------------------------------------------

CREATE FUNCTION ql3.ql3_dispatch_claim(request_uid text, item text, action text, arguments jsonb, writer text, token uuid,
    observe_after interval DEFAULT '5 min')
  RETURNS SETOF ql3.dispatch_verdict LANGUAGE c VOLATILE PARALLEL UNSAFE COST 100 ROWS 1
  SET search_path = pg_catalog, pg_temp AS 'MODULE_PATHNAME', 'ql3_dispatch_claim';
COMMENT ON FUNCTION ql3.ql3_dispatch_claim IS
  'records the intent to act, durably. recorded: ask for the permit. foreign: another writer has the item. concluded: it has '
  'an outcome. unknown: nobody knows whether it happened. identity_conflict: it is another action. released: make a new token. halted: stop';

-- A function with a setting of its own loads its library when it runs; the permit must see how it is run.
CREATE FUNCTION ql3.permit_support(internal)
  RETURNS internal LANGUAGE c VOLATILE STRICT PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'ql3_load';
COMMENT ON FUNCTION ql3.permit_support IS 'loads the library at planning; no use to a caller';

CREATE FUNCTION ql3.ql3_dispatch_permit(request_uid text, item text, writer text, token uuid, permit uuid)
  RETURNS boolean LANGUAGE c VOLATILE PARALLEL UNSAFE COST 100 SUPPORT ql3.permit_support
  SET search_path = pg_catalog, pg_temp AS 'MODULE_PATHNAME', 'ql3_dispatch_permit';
COMMENT ON FUNCTION ql3.ql3_dispatch_permit IS
  'permission to call, true exactly once per attempt, ever. A statement of its own in autocommit. 55P03: again with the same '
  'permit id. No answer: never call, and settle not_sent under that id';

CREATE FUNCTION ql3.ql3_dispatch_extend(request_uid text, item text, writer text, token uuid, observe_after interval)
  RETURNS text LANGUAGE c VOLATILE PARALLEL UNSAFE COST 100
  SET search_path = pg_catalog, pg_temp AS 'MODULE_PATHNAME', 'ql3_dispatch_extend';
COMMENT ON FUNCTION ql3.ql3_dispatch_extend IS
  'says that the call is still running: extended, foreign, concluded or absent';

CREATE FUNCTION ql3.ql3_dispatch_settle(request_uid text, item text, writer text, token uuid, outcome text,
    detail text DEFAULT NULL, permit uuid DEFAULT NULL)
  RETURNS text LANGUAGE c VOLATILE PARALLEL UNSAFE COST 100
  SET search_path = pg_catalog, pg_temp AS 'MODULE_PATHNAME', 'ql3_dispatch_settle';
COMMENT ON FUNCTION ql3.ql3_dispatch_settle IS
  'stores what the writer knows, however late: succeeded, failed, unknown (recovery may look at once) or not_sent (after a '
  'permit only with its id). Answers recorded, foreign, concluded or absent';

CREATE FUNCTION ql3.ql3_dispatch_reassert(request_uid text, item text, action text, arguments jsonb, writer text, token uuid,
    outcome text)
  RETURNS text LANGUAGE c VOLATILE PARALLEL UNSAFE COST 100
  SET search_path = pg_catalog, pg_temp AS 'MODULE_PATHNAME', 'ql3_dispatch_reassert';
COMMENT ON FUNCTION ql3.ql3_dispatch_reassert IS
  'stores the result of a call whose row is gone: recorded, foreign or concluded';

CREATE FUNCTION ql3.ql3_dispatch_observe(request_uid text, item text, token uuid DEFAULT NULL)
  RETURNS SETOF ql3.observed_dispatch LANGUAGE c VOLATILE PARALLEL UNSAFE COST 100 ROWS 1
  SET search_path = pg_catalog, pg_temp AS 'MODULE_PATHNAME', 'ql3_dispatch_observe';
COMMENT ON FUNCTION ql3.ql3_dispatch_observe IS
  'what is true of an item, or of one token''s attempt';

CREATE FUNCTION ql3.ql3_dispatch_override(attempt uuid, expected_state text, outcome text, reason text)
  RETURNS text LANGUAGE c VOLATILE PARALLEL UNSAFE
  SET search_path = pg_catalog, pg_temp AS 'MODULE_PATHNAME', 'ql3_dispatch_override';
COMMENT ON FUNCTION ql3.ql3_dispatch_override IS
  'an operator''s word on an attempt that is in expected_state: recorded or stale. Makes nothing sendable';

CREATE FUNCTION ql3.ql3_dispatch_record(request_uid text, item text, action text, arguments jsonb, outcome text, reason text)
  RETURNS text LANGUAGE c VOLATILE PARALLEL UNSAFE
  SET search_path = pg_catalog, pg_temp AS 'MODULE_PATHNAME', 'ql3_dispatch_record';
COMMENT ON FUNCTION ql3.ql3_dispatch_record IS
  'records an action that was found outside and has no attempt here: recorded or concluded';

CREATE FUNCTION ql3.ql3_confirm_promotion(system_identifier text, timeline integer, method text, reason text)
  RETURNS text LANGUAGE c VOLATILE PARALLEL UNSAFE
  SET search_path = pg_catalog, pg_temp AS 'MODULE_PATHNAME', 'ql3_confirm_promotion';
COMMENT ON FUNCTION ql3.ql3_confirm_promotion IS
  'asserts that the gap behind a promotion or restore is closed: synchronous (no commit was lost) or drained (every old '
  'writer has ended, and what it sent is recorded). Answers confirmed or stale';

CREATE FUNCTION ql3.ql3_halt_dispatch(reason text)
  RETURNS uuid LANGUAGE c VOLATILE PARALLEL UNSAFE
  SET search_path = pg_catalog, pg_temp AS 'MODULE_PATHNAME', 'ql3_halt_dispatch';
COMMENT ON FUNCTION ql3.ql3_halt_dispatch IS
  'the brake: from now on nothing new is permitted, whatever transactions are open, until its own ql3_unhalt_dispatch. '
  'Answers the id that ends it';

CREATE FUNCTION ql3.ql3_unhalt_dispatch(halt uuid, reason text)
  RETURNS text LANGUAGE c VOLATILE PARALLEL UNSAFE
  SET search_path = pg_catalog, pg_temp AS 'MODULE_PATHNAME', 'ql3_unhalt_dispatch';
COMMENT ON FUNCTION ql3.ql3_unhalt_dispatch IS
  'ends one halt made by hand: confirmed or stale';

-- Readiness -------------------------------------------------------------------------------------------------------

CREATE TYPE ql3.catalog_line AS (object text, form text);
COMMENT ON TYPE ql3.catalog_line IS 'a row of ql3_catalog_form';
CREATE FUNCTION ql3.ql3_catalog_form(extension text DEFAULT 'ql3')
  RETURNS SETOF ql3.catalog_line LANGUAGE c STABLE PARALLEL UNSAFE COST 10000 ROWS 400
  SET search_path = pg_catalog, pg_temp AS 'MODULE_PATHNAME', 'ql3_catalog_form';
COMMENT ON FUNCTION ql3.ql3_catalog_form IS
  'this installation, or that of ql3_ledger, in a normal form, the same on every major; make contract freezes it. Owner only';

CREATE TYPE ql3.readiness AS (
  check_name text, level text, ok boolean, needed_for text, detail text, remedy text
);
COMMENT ON TYPE ql3.readiness IS 'a row of ql3_ready';
CREATE FUNCTION ql3.ql3_ready()
  RETURNS SETOF ql3.readiness LANGUAGE c STABLE PARALLEL UNSAFE COST 10000 ROWS 40
  SET search_path = pg_catalog, pg_temp AS 'MODULE_PATHNAME', 'ql3_ready';
COMMENT ON FUNCTION ql3.ql3_ready IS
  'whether the installation is as shipped and the server keeps what ql3 promises: one row per check';

-- Verification ----------------------------------------------------------------------------------------------------

-- Promises as they show in the rows, whatever constraints and triggers were off when they were written. One rule a branch;
-- each looks at no more than 100,000 rows of a table, the newest where that can be told. No token is in any detail.
CREATE TYPE ql3.broken_promise AS (rule text, kind text, id text, detail text);
COMMENT ON TYPE ql3.broken_promise IS 'a row of ql3_verify';

CREATE FUNCTION ql3.broken_promises()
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
                    nullif(d.judged_outcome, 'unknown'), d.override_outcome, d.judged_outcome, 'claimed') AS told
      FROM ql3.dispatches AS d LIMIT 100000),
  tombstones AS MATERIALIZED (
    SELECT t.*, coalesce(nullif(t.override_outcome, 'unknown'), nullif(t.writer_outcome, 'unknown'),
                         nullif(t.judged_outcome, 'unknown'), 'unknown') AS told
      FROM ql3.dispatch_tombstones AS t LIMIT 100000)

  -- Recovery.
  SELECT 'control_state', c.kind, c.id, format('state %s with owner, token, times or mark that it must not have or lacks', c.state)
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
  SELECT 'claim_without_page', c.kind, c.id, format('claimed by %s until %s, and no page of its token lists it', c.owner, c.expires_at)
    FROM controls AS c
   WHERE c.state = 'claimed' AND c.expires_at > clock_timestamp() AND c.expires_at <= clock_timestamp() + interval '5 min'
     AND NOT EXISTS (
       SELECT FROM ql3.recovery_pages AS p
        WHERE p.token_digest = c.token_digest AND p.owner = c.owner
          AND EXISTS (SELECT FROM unnest(p.target_kinds, p.target_ids) AS t(kind, id) WHERE t.kind = c.kind AND t.id = c.id))
  UNION ALL
  SELECT 'page_twice', NULL, NULL, format('%s pages of one token, of %s', count(*), string_agg(DISTINCT p.owner, ', '))
    FROM pages AS p GROUP BY p.token_digest HAVING count(*) > 1
  UNION ALL
  SELECT 'page_size', NULL, NULL, format('a page of %s asked for %s targets and got %s', p.owner, p.page_size, cardinality(p.target_ids))
    FROM pages AS p WHERE cardinality(p.target_ids) NOT BETWEEN 1 AND p.page_size OR cardinality(p.target_kinds) <> cardinality(p.target_ids)
  UNION ALL
  SELECT 'judged_twice', j.kind, j.id, format('version %s, the second time in judgement %s', j.version, j.judgement_id)
    FROM judged AS j WHERE j.version = j.earlier
  UNION ALL
  SELECT 'history_version', j.kind, j.id, format('version %s after %s, in judgement %s', j.version, j.earlier, j.judgement_id)
    FROM judged AS j WHERE j.version < j.earlier
  UNION ALL
  SELECT 'version_below_history', j.kind, j.id, format('judged with version %s, but the target stands at %s', max(j.version), c.version)
    FROM judged AS j JOIN ql3.run_recovery_controls AS c ON c.kind = j.kind AND c.id = j.id
   WHERE j.version > c.version GROUP BY j.kind, j.id, c.version
  UNION ALL
  SELECT 'judged_and_claimed', j.kind, j.id, format('version %s was judged and is claimed still', j.version)
    FROM judged AS j JOIN ql3.run_recovery_controls AS c ON c.kind = j.kind AND c.id = j.id
   WHERE j.version = c.version AND c.state = 'claimed'
  UNION ALL
  -- A target that was pruned: the floor of its kind must lie above every version it had.
  SELECT 'version_floor', j.kind, j.id, format('judged with version %s and pruned, but the floor of the kind is %s', max(j.version), k.version_floor)
    FROM judged AS j LEFT JOIN ql3.recovery_kinds AS k ON k.kind = j.kind
   WHERE j.version > coalesce(k.version_floor, 0)
     AND NOT EXISTS (SELECT FROM ql3.run_recovery_controls AS c WHERE c.kind = j.kind AND c.id = j.id)
   GROUP BY j.kind, j.id, k.version_floor

  -- Dispatch.
  UNION ALL
  SELECT 'dispatch_state', 'dispatch', a.attempt::text, format('%s: state %s, facts say %s', a.name, a.state, a.told)
    FROM attempts AS a WHERE a.state <> 'released' AND a.state <> a.told
  UNION ALL
  SELECT 'dispatch_concluded', 'dispatch', a.attempt::text, format('%s: state %s, concluded at %s', a.name, a.state, a.concluded_at)
    FROM attempts AS a WHERE (a.state = 'claimed') = (a.concluded_at IS NOT NULL)
  UNION ALL
  SELECT 'two_unreleased', 'dispatch', min(a.attempt::text), format('%s: %s attempts stand for the item', a.request_uid || ' / ' || a.item, count(*))
    FROM attempts AS a WHERE a.state <> 'released' GROUP BY a.request_uid, a.item HAVING count(*) > 1
  UNION ALL
  SELECT 'permit_without_claim', 'dispatch', a.attempt::text, format('%s: permitted, but it has no action, or no time of the permit', a.name)
    FROM attempts AS a WHERE a.permitted <> (a.permitted_at IS NOT NULL) OR (a.permitted AND a.action IS NULL)
  UNION ALL
  SELECT 'released_after_permit', 'dispatch', a.attempt::text,
         format('%s: released although it was permitted and its writer says %s', a.name, coalesce(a.writer_outcome, 'nothing'))
    FROM attempts AS a WHERE a.state = 'released' AND a.permitted AND a.writer_outcome IS DISTINCT FROM 'not_sent'
  UNION ALL
  SELECT 'released_unsaid', 'dispatch', a.attempt::text, format('%s: released, and nobody said not_sent', a.name)
    FROM attempts AS a
   WHERE a.state = 'released' AND a.writer_outcome IS DISTINCT FROM 'not_sent' AND a.judged_outcome IS DISTINCT FROM 'not_sent'
  UNION ALL
  SELECT 'judged_after_permit', 'dispatch', a.attempt::text, format('%s: judged not_sent although it was permitted', a.name)
    FROM attempts AS a WHERE a.judged_outcome = 'not_sent' AND a.permitted
  UNION ALL
  SELECT 'conflict_hidden', 'dispatch', a.attempt::text, format('%s: contradicted is set of state %s, writer %s', a.name, a.state, a.writer_outcome)
    FROM attempts AS a
   WHERE a.contradicted AND (a.state = 'released' OR coalesce(a.writer_outcome, 'unknown') IN ('unknown', 'not_sent'))
  UNION ALL
  SELECT 'judgement_lost', 'dispatch', a.attempt::text,
         format('%s: concluded %s in judgement %s, but the attempt says %s', a.name, j.verdict, j.judgement_id, coalesce(a.judged_outcome, 'nothing'))
    FROM judged AS j JOIN attempts AS a ON a.attempt::text = j.id
   WHERE j.kind = 'dispatch' AND j.result = 'concluded' AND a.judged_outcome IS DISTINCT FROM j.verdict
  UNION ALL
  SELECT 'lineage_missing', 'dispatch', a.attempt::text, format('%s: no row tells which database wrote it', a.name)
    FROM attempts AS a WHERE NOT EXISTS (SELECT FROM ql3.dispatch_lineage AS l WHERE l.lineage = a.lineage)
  UNION ALL
  SELECT 'lineage_missing', NULL, f.confirmation::text, 'a confirmation speaks of a lineage that is not there'
    FROM ql3.dispatch_confirmations AS f
   WHERE EXISTS (SELECT FROM unnest(f.covered || f.lineage) AS u(lineage)
                  WHERE NOT EXISTS (SELECT FROM ql3.dispatch_lineage AS l WHERE l.lineage = u.lineage))
  UNION ALL
  SELECT 'tombstone_state', 'dispatch', t.attempt::text, format('tombstone: state %s, facts say %s', t.state, t.told)
    FROM tombstones AS t
   WHERE CASE WHEN t.state = 'released' THEN (t.permitted AND t.writer_outcome IS DISTINCT FROM 'not_sent')
                OR (t.writer_outcome IS DISTINCT FROM 'not_sent' AND t.judged_outcome IS DISTINCT FROM 'not_sent')
              ELSE t.state <> t.told END
  UNION ALL
  SELECT 'tombstone_conflict', 'dispatch', t.attempt::text,
         CASE WHEN t.request_uid IS NULL OR t.item IS NULL THEN 'its facts disagree, and nothing says of which item'
              ELSE format('%s / %s: it names an item that is not the one of its digests', t.request_uid, t.item) END
    FROM tombstones AS t
   WHERE CASE WHEN t.request_uid IS NULL OR t.item IS NULL THEN t.disagrees
              ELSE t.item_digest <> sha256(int8send(octet_length(t.request_uid)) || convert_to(t.request_uid, getdatabaseencoding())
                                           || int8send(octet_length(t.item)) || convert_to(t.item, getdatabaseencoding())) END
  UNION ALL
  SELECT 'tombstone_rival', 'dispatch', a.attempt::text, format('%s: it stands beside attempt %s, which is pruned', a.name, t.attempt_no)
    FROM attempts AS a JOIN tombstones AS t
      ON t.item_digest = sha256(int8send(octet_length(a.request_uid)) || convert_to(a.request_uid, getdatabaseencoding())
                                || int8send(octet_length(a.item)) || convert_to(a.item, getdatabaseencoding()))
   WHERE a.attempt_no > 1 AND a.state <> 'released' AND t.state <> 'released'
  UNION ALL
  SELECT 'tombstone_twice', 'dispatch', min(t.attempt::text), format('%s pruned attempts stand for one item', count(*))
    FROM tombstones AS t WHERE t.state <> 'released' GROUP BY t.request_digest, t.item_digest HAVING count(*) > 1
  UNION ALL
  SELECT 'tombstone_and_attempt', 'dispatch', t.attempt::text, 'pruned, and there still'
    FROM tombstones AS t WHERE EXISTS (SELECT FROM ql3.dispatches AS d WHERE d.attempt = t.attempt)

  -- Operators' acts: edited, added, removed, or cut off before the first.
  UNION ALL
  SELECT 'audit_chain', a.kind, a.id, format('event %s was edited, or the one before it is gone', a.event_id)
    FROM ql3.audit AS a WHERE NOT a.sound AND a.event_id > (SELECT max(e.event_id) - 100000 FROM ql3.audit_events AS e)
  UNION ALL
  SELECT 'later_protocol', NULL, NULL, format('table %s has rows of a later ql3', p.name)
    FROM (SELECT 'run_recovery_controls', max(protocol) FROM controls UNION ALL SELECT 'recovery_pages', max(protocol) FROM pages
          UNION ALL SELECT 'dispatches', max(protocol) FROM attempts
          UNION ALL SELECT 'dispatch_tombstones', max(protocol) FROM tombstones) AS p(name, protocol)
   WHERE p.protocol > 1
  $verify$;
COMMENT ON FUNCTION ql3.broken_promises IS 'what ql3_verify answers, of every kind. Owner only';

CREATE FUNCTION ql3.ql3_verify()
  RETURNS SETOF ql3.broken_promise LANGUAGE c STABLE PARALLEL UNSAFE COST 10000 ROWS 10
  SET search_path = pg_catalog, pg_temp AS 'MODULE_PATHNAME', 'ql3_verify';
COMMENT ON FUNCTION ql3.ql3_verify IS
  'rows or sequences of rows that break a promise; empty = sound. At most 100,000 rows of each table; also on a standby';

-- Rights and dump -------------------------------------------------------------------------------------------------

-- A function is named here for whoever may call it. People read every view with a security barrier; a backup reads what
-- pg_dump dumps.
CREATE FUNCTION ql3.profile_rights(OUT profile text, OUT privilege text, OUT object text, OUT id oid)
  RETURNS SETOF record LANGUAGE sql STABLE PARALLEL UNSAFE COST 1000 ROWS 100 SET search_path = pg_catalog, pg_temp
  AS $rights$
  SELECT p, 'USAGE', 'SCHEMA ql3', 'ql3'::regnamespace::oid FROM unnest('{runtime,observer,operator,backup}'::text[]) AS p
  UNION ALL
  SELECT may.profile, 'EXECUTE', 'FUNCTION ' || f.oid::regprocedure, f.oid
    FROM (VALUES
      ('runtime', '{ql3_claim,ql3_renew,ql3_renew_page,ql3_settle,ql3_settle_page,ql3_give_back,ql3_conclude,
                    ql3_conclude_page,ql3_require_fence,ql3_observe,ql3_observe_one,ql3_dispatch_claim,ql3_dispatch_permit,
                    ql3_dispatch_extend,ql3_dispatch_settle,ql3_dispatch_reassert,ql3_dispatch_observe}'::name[]),
      ('observer', '{ql3_observe,ql3_observe_one,ql3_dispatch_observe,ql3_live_lineage,ql3_horizon}'),
      ('operator', '{ql3_dispatch_override,ql3_dispatch_record,ql3_confirm_promotion,ql3_halt_dispatch,
                     ql3_unhalt_dispatch,ql3_attach_source,ql3_detach_source,ql3_run_as_owner,ql3_pause,ql3_resume,ql3_import,ql3_prune,
                     ql3_forget,ql3_release,ql3_park,ql3_release_page,ql3_live_lineage,ql3_horizon}')) AS may(profile, functions)
    JOIN pg_proc AS f ON f.pronamespace = 'ql3'::regnamespace
                     AND f.proname = ANY (may.functions || '{ql3_explain,ql3_ready,ql3_verify,may_see}'::name[])
  UNION ALL
  SELECT p, 'SELECT', 'TABLE ' || c.oid::regclass, c.oid
    FROM unnest('{observer,operator,backup}'::text[]) AS p
    JOIN pg_class AS c ON c.relnamespace = 'ql3'::regnamespace
                      AND CASE p WHEN 'backup' THEN c.oid = ANY ((SELECT extconfig FROM pg_extension WHERE extname = 'ql3')::oid[])
                                 ELSE c.relkind = 'v' AND 'security_barrier=true' = ANY (c.reloptions) END
  $rights$;
COMMENT ON FUNCTION ql3.profile_rights IS 'what ql3_grant gives with each profile';

-- What PUBLIC has by default, and what ALTER DEFAULT PRIVILEGES of the installing role gave to others.
CREATE FUNCTION ql3.keep_to_owner(schema name)
  RETURNS void LANGUAGE c VOLATILE SET search_path = pg_catalog, pg_temp AS 'MODULE_PATHNAME', 'ql3_keep_to_owner';
COMMENT ON FUNCTION ql3.keep_to_owner IS
  'leaves nobody but the owner rights on a schema and what is in it; for the scripts of ql3 and its extensions';
SELECT ql3.keep_to_owner('ql3');

SELECT pg_extension_config_dump('ql3.recovery_sources', 'WHERE NOT of_extension');
SELECT pg_extension_config_dump('ql3.recovery_kinds', '');
SELECT pg_extension_config_dump('ql3.run_recovery_controls', '');
SELECT pg_extension_config_dump('ql3.recovery_pages', '');
SELECT pg_extension_config_dump('ql3.judgements', '');
SELECT pg_extension_config_dump('ql3.judgements_judgement_id_seq', '');
SELECT pg_extension_config_dump('ql3.audit_events', '');
SELECT pg_extension_config_dump('ql3.dispatches', '');
SELECT pg_extension_config_dump('ql3.dispatch_tombstones', '');
SELECT pg_extension_config_dump('ql3.dispatch_lineage', '');
SELECT pg_extension_config_dump('ql3.dispatch_confirmations', '');
SELECT pg_extension_config_dump('ql3.dispatch_halts', '');
-- Not of a role that has another name by now, or is gone: the old name may be somebody else's where this is restored.
SELECT pg_extension_config_dump('ql3.granted_profiles', 'WHERE role_name = pg_catalog.pg_get_userbyid(role)');
