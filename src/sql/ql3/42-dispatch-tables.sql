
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
COMMENT ON TABLE ql3.dispatches IS 'One row per attempt to dispatch an item, including released attempts.';
COMMENT ON COLUMN ql3.dispatches.observe_after IS 'In microseconds.';
COMMENT ON COLUMN ql3.dispatches.disagrees IS 'The stored outcomes conflict.';
COMMENT ON COLUMN ql3.dispatches.contradicted IS 'The caller of a released attempt later reported that it had acted.';
CREATE INDEX dispatches_unreleased_idx ON ql3.dispatches (request_uid, item) WHERE state <> 'released';
CREATE INDEX dispatches_observe_idx ON ql3.dispatches (observe_at, attempt) WHERE state = 'claimed';
-- What may need an operator: an unknown outcome, conflicting outcomes, or a later attempt that can have a rival.
CREATE INDEX dispatches_attention_idx ON ql3.dispatches (request_uid, item, attempt_no)
  WHERE state = 'unknown' OR disagrees OR (attempt_no > 1 AND state <> 'released');
CREATE INDEX dispatches_decided_idx ON ql3.dispatches (concluded_at, attempt)
  WHERE state IN ('succeeded', 'failed', 'not_sent', 'released');
CREATE INDEX dispatches_unsent_idx ON ql3.dispatches (claimed_at) WHERE state = 'not_sent';
-- Tokens that were given up before their claim arrived. A bounded number of them is kept.
CREATE INDEX dispatches_spent_idx ON ql3.dispatches (concluded_at) WHERE action IS NULL AND NOT disagrees;
-- ql3_dispatch_reassert stores a success without a permit by design, and concludes it at the instant of its claim.
CREATE INDEX dispatches_unpermitted_idx ON ql3.dispatches (concluded_at)
  WHERE permit_digest IS NULL AND writer_outcome = 'succeeded' AND override_outcome IS NULL AND concluded_at <> claimed_at;

-- A tombstone has enough to refuse its item and its token, and no content.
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
COMMENT ON TABLE ql3.dispatch_tombstones IS
  'Remains of pruned attempts, which prevent a repeat. Only ql3_forget deletes them.';
COMMENT ON COLUMN ql3.dispatch_tombstones.item_digest IS 'Digest of request uid and item.';
COMMENT ON COLUMN ql3.dispatch_tombstones.identity_digest IS
  'Digest of action and arguments. NULL if the attempt had none.';
COMMENT ON COLUMN ql3.dispatch_tombstones.disagrees IS
  'The caller reported a conflicting outcome after the attempt was pruned.';
COMMENT ON COLUMN ql3.dispatch_tombstones.request_uid IS
  'Stored with item only if the outcomes conflict, so that an operator can investigate.';
CREATE UNIQUE INDEX dispatch_tombstones_attention_idx ON ql3.dispatch_tombstones (attempt) WHERE disagrees;

CREATE TABLE ql3.dispatch_halts (
  halt uuid NOT NULL,
  reason text NOT NULL,
  actor text NOT NULL,
  role_set text NOT NULL DEFAULT '',
  halted_at timestamptz NOT NULL,
  ended_at timestamptz,
  ended_by text,
  ended_reason text,
  protocol smallint NOT NULL DEFAULT 1,
  CONSTRAINT dispatch_halts_pkey PRIMARY KEY (halt),
  CONSTRAINT dispatch_halts_ended CHECK ((ended_at IS NULL) = (ended_by IS NULL) AND (ended_at IS NULL) = (ended_reason IS NULL))
);
COMMENT ON TABLE ql3.dispatch_halts IS 'Manual halts. Each needs its own call of ql3_unhalt_dispatch.';
COMMENT ON COLUMN ql3.dispatch_halts.role_set IS
  'The current role of the actor. Empty for halts written by the first release.';
CREATE INDEX dispatch_halts_standing_idx ON ql3.dispatch_halts (halt) WHERE ended_at IS NULL;

-- It is never dumped, so a restored copy is another installation.
CREATE TABLE ql3.installation (
  installation uuid NOT NULL,
  only_one boolean NOT NULL DEFAULT true CHECK (only_one),
  CONSTRAINT installation_pkey PRIMARY KEY (only_one)
);
COMMENT ON TABLE ql3.installation IS 'The ID of this installation, which is part of its lineage.';

-- A base backup that is started without recovery.signal keeps its timeline. Only its label tells it from the original.
CREATE TABLE ql3.dispatch_lineage (
  lineage uuid NOT NULL,
  system_identifier text COLLATE "C" NOT NULL,
  timeline bigint NOT NULL CHECK (timeline > 0),
  database oid NOT NULL,
  installation uuid NOT NULL,
  seen_at timestamptz NOT NULL,
  protocol smallint NOT NULL DEFAULT 1,
  backup text COLLATE "C",
  CONSTRAINT dispatch_lineage_pkey PRIMARY KEY (lineage),
  CONSTRAINT dispatch_lineage_key UNIQUE (system_identifier, timeline, database, installation)
);
COMMENT ON TABLE ql3.dispatch_lineage IS
  'Database histories that wrote dispatches. One that is neither current nor confirmed halts dispatch.';
COMMENT ON COLUMN ql3.dispatch_lineage.backup IS
  'The backup from which the server had last been started, as ql3_live_backup names it. Another one means a restore.';

-- confirmation is text, because dumps have both numbers and UUIDs.
CREATE TABLE ql3.dispatch_confirmations (
  confirmation text NOT NULL DEFAULT gen_random_uuid()::text,
  lineage uuid NOT NULL,
  covered uuid[] NOT NULL,
  method text COLLATE "C" NOT NULL CHECK (method IN ('synchronous', 'drained')),
  reason text NOT NULL,
  actor text NOT NULL,
  confirmed_at timestamptz NOT NULL,
  protocol smallint NOT NULL DEFAULT 1,
  CONSTRAINT dispatch_confirmations_pkey PRIMARY KEY (confirmation)
);
COMMENT ON TABLE ql3.dispatch_confirmations IS 'Operator confirmations after a promotion or restore. Append-only.';
CREATE SEQUENCE ql3.dispatch_confirmations_confirmation_seq;
COMMENT ON SEQUENCE ql3.dispatch_confirmations_confirmation_seq IS 'Unused. Dumps of the first release set its value.';
