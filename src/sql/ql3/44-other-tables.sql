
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
COMMENT ON TABLE ql3.audit_events IS 'Operator actions. Append-only and hash-chained.';
CREATE INDEX audit_events_target_idx ON ql3.audit_events (kind, id, event_id);

-- A role is identified by its OID, which survives a rename, and which a new role with an old name does not have. A dump
-- has the role's name, and the restore finds its OID again. A column of type regrole would fail the whole table there if
-- one role were missing. The function is declared IMMUTABLE so that a column can be generated from it: what counts is
-- the role that had the name when the row was written.
CREATE FUNCTION ql3.role_called(role_name text)
  RETURNS oid LANGUAGE sql IMMUTABLE PARALLEL SAFE SET search_path = pg_catalog, pg_temp
  AS $$ SELECT coalesce((SELECT r.oid FROM pg_roles AS r WHERE r.rolname = role_name), 0) $$;
COMMENT ON FUNCTION ql3.role_called IS 'Internal: returns the OID of the role with this name, or 0.';

CREATE TABLE ql3.granted_profiles (
  role_name text NOT NULL,
  profile text COLLATE "C" NOT NULL CHECK (profile IN ('runtime', 'observer', 'operator', 'backup')),
  kinds text[] CHECK (cardinality(kinds) > 0),
  granted_at timestamptz NOT NULL,
  role oid NOT NULL GENERATED ALWAYS AS (ql3.role_called(role_name)) STORED,
  CONSTRAINT granted_profiles_pkey PRIMARY KEY (role, role_name, profile)
);
COMMENT ON TABLE ql3.granted_profiles IS 'Profiles granted with ql3_grant.';
COMMENT ON COLUMN ql3.granted_profiles.role_name IS 'The role''s name at the time of the grant.';
COMMENT ON COLUMN ql3.granted_profiles.kinds IS 'NULL means all kinds.';
-- The primary key has a generated column, which no publication sends, so a subscriber could apply no UPDATE or DELETE.
-- A dropped role's row can have the name of a later role, but not its time.
CREATE UNIQUE INDEX granted_profiles_identity ON ql3.granted_profiles (role_name, profile, granted_at);
ALTER TABLE ql3.granted_profiles REPLICA IDENTITY USING INDEX granted_profiles_identity;

CREATE TABLE ql3.schema_capabilities (
  contract text COLLATE "C" NOT NULL,
  version integer NOT NULL CHECK (version > 0),
  capabilities jsonb NOT NULL CHECK (jsonb_typeof(capabilities) = 'object'),
  CONSTRAINT schema_capabilities_pkey PRIMARY KEY (contract)
);
COMMENT ON TABLE ql3.schema_capabilities IS
  'Capabilities of this schema, by contract. Only extension scripts write it.';
