
-- The library addresses the columns of all tables by position, so their order must not change.

-- relation_owner_id is 0 in a row from a dump of the first release. Such a source is checked by its owner's name.
CREATE TABLE ql3.recovery_sources (
  kind text COLLATE "C" NOT NULL CHECK (kind ~ '^[a-z][a-z0-9_]{0,62}$'),
  attached boolean NOT NULL,
  generation bigint NOT NULL CHECK (generation > 0),
  relation_schema text NOT NULL,
  relation_name text NOT NULL,
  relation_owner text NOT NULL,
  relation_owner_id oid NOT NULL DEFAULT 0,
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
COMMENT ON TABLE ql3.recovery_sources IS 'One row per kind that was ever attached.';
COMMENT ON COLUMN ql3.recovery_sources.generation IS
  'Changes with each attach, which invalidates cached scan positions.';
COMMENT ON COLUMN ql3.recovery_sources.max_hold IS 'In microseconds. NULL means no limit.';
COMMENT ON COLUMN ql3.recovery_sources.of_extension IS
  'Attached by an extension script, which attaches it again during a restore.';

-- What must survive a detach, a restore, and the removal of the extension that attached the kind.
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
COMMENT ON TABLE ql3.recovery_kinds IS 'One row per kind that was ever paused or pruned.';
COMMENT ON COLUMN ql3.recovery_kinds.version_floor IS 'New claims of this kind get a higher version.';
COMMENT ON COLUMN ql3.recovery_kinds.pruned_to IS 'The job ID at which ql3_prune resumes. NULL means the start.';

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
COMMENT ON TABLE ql3.run_recovery_controls IS 'One row per claimed job: its incident, state, claim and failure count.';
COMMENT ON COLUMN ql3.run_recovery_controls.owner IS 'The holder of a claim, or the preferred supervisor of a retry.';
COMMENT ON COLUMN ql3.run_recovery_controls.due_at IS
  'When every supervisor''s claim next considers the job. NULL means only when its source lists it again. The '
  'preferred supervisor of a retry goes by next_claim_at.';
COMMENT ON COLUMN ql3.run_recovery_controls.claim_mark IS
  'Digest of the claiming transaction, which may not settle its own claim.';
COMMENT ON COLUMN ql3.run_recovery_controls.ended_digest IS
  'Digest of the call that ended the last claim, to recognize a repeat.';
-- The index of a claim: claimable jobs by their due time, and claims by their expiry.
CREATE INDEX run_recovery_controls_due_idx ON ql3.run_recovery_controls (kind, due_at) WHERE due_at IS NOT NULL;
-- The retries that name a supervisor, in the order in which it may claim them.
CREATE INDEX run_recovery_controls_reserved_idx ON ql3.run_recovery_controls (kind, owner, next_claim_at)
  WHERE next_claim_at IS NOT NULL AND owner IS NOT NULL;
-- It is written only when a job is parked or released.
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
COMMENT ON TABLE ql3.recovery_pages IS
  'One row per claimed batch, kept until 10 minutes after it expires, so that a token claims only once.';
COMMENT ON COLUMN ql3.recovery_pages.cursor_kinds IS 'Scan position to resume from after a restart. Only a hint.';
CREATE INDEX recovery_pages_claimed_at_idx ON ql3.recovery_pages (claimed_at);
CREATE INDEX recovery_pages_forget_after_idx ON ql3.recovery_pages (forget_after);

-- These are only hints, like those in shared memory, so they are neither logged nor dumped.
CREATE UNLOGGED TABLE ql3.sweep_places (
  kind text COLLATE "C" NOT NULL,
  generation bigint NOT NULL,
  lost_at timestamptz NOT NULL,
  id text COLLATE "C" NOT NULL,
  CONSTRAINT sweep_places_pkey PRIMARY KEY (kind)
);
COMMENT ON TABLE ql3.sweep_places IS 'Scan positions, used only if shared memory is unavailable.';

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
COMMENT ON TABLE ql3.judgements IS 'How claims ended. Old rows are pruned.';
COMMENT ON COLUMN ql3.judgements.times IS
  'Number of consecutive identical results for this incident. judged_at is the time of the last.';
-- The ID comes first, because all rows of a batch can have the same kind.
CREATE INDEX judgements_target_idx ON ql3.judgements (id, kind, judgement_id);

-- The next two tables describe running supervisors, which write them again within seconds. They are not dumped.
CREATE TABLE ql3.supervisor_presence (
  kind text COLLATE "C" NOT NULL,
  owner text COLLATE "C" NOT NULL,
  probe text NOT NULL CHECK (octet_length(probe) <= 2048),
  place text COLLATE "C" CHECK (octet_length(place) <= 2048),
  started_at timestamptz NOT NULL,
  seen_at timestamptz NOT NULL,
  stopped boolean NOT NULL,
  checked_at timestamptz,
  checks_expire_at timestamptz,
  CONSTRAINT supervisor_presence_pkey PRIMARY KEY (kind, owner)
) WITH (fillfactor = 50);
COMMENT ON TABLE ql3.supervisor_presence IS 'The last heartbeat of each supervisor for each kind; kept for a day';

CREATE TABLE ql3.worker_checks (
  kind text COLLATE "C" NOT NULL,
  worker text COLLATE "C" NOT NULL CHECK (octet_length(worker) <= 2048),
  owner text COLLATE "C" NOT NULL,
  state text COLLATE "C" NOT NULL CHECK (state IN ('elsewhere', 'unknown', 'dead', 'alive')),
  reason text NOT NULL CHECK (octet_length(reason) <= 2048),
  alive_after timestamptz,
  alive_before timestamptz,
  changed_at timestamptz NOT NULL,
  CONSTRAINT worker_checks_pkey PRIMARY KEY (kind, worker)
);
COMMENT ON TABLE ql3.worker_checks IS 'The latest result for each worker; written only when the result changes';
CREATE INDEX worker_checks_owner_idx ON ql3.worker_checks (owner);

CREATE TABLE ql3.worker_sightings (
  kind text COLLATE "C" NOT NULL,
  name text COLLATE "C" NOT NULL CHECK (octet_length(name) <= 512),
  place text COLLATE "C" NOT NULL CHECK (octet_length(place) <= 255),
  facts text NOT NULL CHECK (octet_length(facts) <= 2048),
  seen_at timestamptz NOT NULL,
  used_at timestamptz NOT NULL,
  CONSTRAINT worker_sightings_pkey PRIMARY KEY (kind, name, place)
);
COMMENT ON TABLE ql3.worker_sightings IS 'Where a worker was seen alive; kept for a week after a probe last used it';
CREATE INDEX worker_sightings_used_idx ON ql3.worker_sightings (used_at);
