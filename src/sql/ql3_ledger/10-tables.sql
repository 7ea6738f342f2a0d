
CREATE TABLE ql3_ledger.runs (
  run_id text COLLATE "C" PRIMARY KEY
    CONSTRAINT runs_run_id_length CHECK (octet_length(run_id) BETWEEN 1 AND 255),
  status text NOT NULL DEFAULT 'pending'
    CONSTRAINT runs_status_word
      CHECK (status IN ('pending', 'running', 'succeeded', 'failed', 'lost')),
  created_at timestamptz NOT NULL DEFAULT clock_timestamp(),
  ended_at timestamptz,
  last_event bigint NOT NULL DEFAULT 0 CONSTRAINT runs_last_event_sign CHECK (last_event >= 0),
  CONSTRAINT runs_ended CHECK ((ended_at IS NOT NULL) = (status IN ('succeeded', 'failed', 'lost')))
);

CREATE TABLE ql3_ledger.run_attempts (
  attempt_id uuid PRIMARY KEY,
  run_id text COLLATE "C" NOT NULL REFERENCES ql3_ledger.runs ON DELETE CASCADE,
  attempt_number integer NOT NULL
    CONSTRAINT run_attempts_number_sign CHECK (attempt_number >= 1),
  status text NOT NULL DEFAULT 'starting'
    CONSTRAINT run_attempts_status_word
      CHECK (status IN ('starting', 'running', 'succeeded', 'failed', 'lost')),
  worker text NOT NULL
    CONSTRAINT run_attempts_worker_name CHECK (worker ~ '^[A-Za-z0-9][A-Za-z0-9._:-]{0,127}$'),
  created_at timestamptz NOT NULL DEFAULT clock_timestamp(),
  lease_expires_at timestamptz NOT NULL
    CONSTRAINT run_attempts_lease_finite CHECK (isfinite(lease_expires_at)),
  started_at timestamptz,
  host text CONSTRAINT run_attempts_host_length CHECK (octet_length(host) BETWEEN 1 AND 255),
  pid integer CONSTRAINT run_attempts_pid_sign CHECK (pid > 0),
  process_start text
    CONSTRAINT run_attempts_process_start_length CHECK (octet_length(process_start) BETWEEN 1 AND 255),
  ended_at timestamptz,
  revision bigint NOT NULL DEFAULT 1 CONSTRAINT run_attempts_revision_sign CHECK (revision >= 1),
  CONSTRAINT run_attempts_number_key UNIQUE (run_id, attempt_number),
  -- a process identity is whole or absent, and present exactly from the start barrier on
  CONSTRAINT run_attempts_identity
    CHECK (num_nulls(started_at, host, pid, process_start) IN (0, 4)),
  CONSTRAINT run_attempts_barrier CHECK (CASE status
    WHEN 'starting' THEN started_at IS NULL
    WHEN 'running' THEN started_at IS NOT NULL
    WHEN 'succeeded' THEN started_at IS NOT NULL
    ELSE true END),
  CONSTRAINT run_attempts_ended CHECK ((ended_at IS NULL) = (status IN ('starting', 'running')))
);

CREATE UNIQUE INDEX run_attempts_one_open ON ql3_ledger.run_attempts (run_id)
  WHERE status IN ('starting', 'running');
-- one per source: each leads with lost_at and goes on with the id of its kind
CREATE INDEX run_attempts_lost_attempts ON ql3_ledger.run_attempts (lease_expires_at, attempt_id)
  WHERE status IN ('starting', 'running');
CREATE INDEX run_attempts_lost_runs ON ql3_ledger.run_attempts (lease_expires_at, run_id)
  WHERE status IN ('starting', 'running');

CREATE TABLE ql3_ledger.run_events (
  run_id text COLLATE "C" NOT NULL REFERENCES ql3_ledger.runs ON DELETE CASCADE,
  event_number bigint NOT NULL CONSTRAINT run_events_number_sign CHECK (event_number >= 1),
  event text NOT NULL
    CONSTRAINT run_events_event_word CHECK (event ~ '^[a-z][a-z0-9_]{0,62}$'),
  attempt_id uuid,
  at timestamptz NOT NULL DEFAULT clock_timestamp(),
  dedupe_key text COLLATE "C" NOT NULL
    CONSTRAINT run_events_dedupe_key_length CHECK (octet_length(dedupe_key) BETWEEN 1 AND 255),
  facts jsonb NOT NULL DEFAULT '{}'
    CONSTRAINT run_events_facts_object CHECK (jsonb_typeof(facts) = 'object'),
  PRIMARY KEY (run_id, event_number),
  CONSTRAINT run_events_dedupe_key UNIQUE (run_id, dedupe_key)
);

SELECT pg_extension_config_dump('ql3_ledger.runs', '');
SELECT pg_extension_config_dump('ql3_ledger.run_attempts', '');
SELECT pg_extension_config_dump('ql3_ledger.run_events', '');

COMMENT ON SCHEMA ql3_ledger IS 'runs, attempts and events of ql3_ledger';
COMMENT ON TABLE ql3_ledger.runs IS 'one row per run';
COMMENT ON COLUMN ql3_ledger.runs.run_id IS 'name of the run, 1 to 255 bytes, chosen by the caller';
COMMENT ON COLUMN ql3_ledger.runs.status IS
  'pending (no attempt open), running (one attempt open), succeeded, failed, lost';
COMMENT ON COLUMN ql3_ledger.runs.created_at IS 'When the run was created.';
COMMENT ON COLUMN ql3_ledger.runs.ended_at IS 'when the run ended; NULL while pending or running';
COMMENT ON COLUMN ql3_ledger.runs.last_event IS 'number of the latest event of the run';
COMMENT ON TABLE ql3_ledger.run_attempts IS 'One row per attempt, with its worker, start time and execution lease.';
COMMENT ON COLUMN ql3_ledger.run_attempts.attempt_id IS 'A random UUID that the worker generates.';
COMMENT ON COLUMN ql3_ledger.run_attempts.run_id IS 'the run this attempt executes';
COMMENT ON COLUMN ql3_ledger.run_attempts.attempt_number IS '1 for the first attempt of the run';
COMMENT ON COLUMN ql3_ledger.run_attempts.status IS
  'starting (start barrier not passed, nothing may run), running, succeeded, failed, lost';
COMMENT ON COLUMN ql3_ledger.run_attempts.worker IS 'name of the worker that holds the lease';
COMMENT ON COLUMN ql3_ledger.run_attempts.created_at IS 'When the attempt was created.';
COMMENT ON COLUMN ql3_ledger.run_attempts.lease_expires_at IS
  'end of the execution lease; kept as evidence when the attempt ends';
COMMENT ON COLUMN ql3_ledger.run_attempts.started_at IS 'when the start barrier was passed';
COMMENT ON COLUMN ql3_ledger.run_attempts.host IS 'host (and PID namespace) that pid belongs to';
COMMENT ON COLUMN ql3_ledger.run_attempts.pid IS 'process id of the worker on that host';
COMMENT ON COLUMN ql3_ledger.run_attempts.process_start IS
  'Distinguishes this process from a later one with the same PID.';
COMMENT ON COLUMN ql3_ledger.run_attempts.ended_at IS 'when the attempt ended; NULL while open';
COMMENT ON COLUMN ql3_ledger.run_attempts.revision IS 'Incremented by every change to the row.';
COMMENT ON INDEX ql3_ledger.run_attempts_one_open IS 'a run has at most one open attempt';
COMMENT ON INDEX ql3_ledger.run_attempts_lost_attempts IS 'Supports ordered scans of lost_attempts.';
COMMENT ON INDEX ql3_ledger.run_attempts_lost_runs IS 'Supports ordered scans of lost_runs.';
COMMENT ON TABLE ql3_ledger.run_events IS 'what happened to a run, in order; append-only';
COMMENT ON COLUMN ql3_ledger.run_events.run_id IS 'the run';
COMMENT ON COLUMN ql3_ledger.run_events.event_number IS '1, 2, 3 and so on without gaps within a run';
COMMENT ON COLUMN ql3_ledger.run_events.event IS 'what happened, for example run_lost';
COMMENT ON COLUMN ql3_ledger.run_events.attempt_id IS 'The attempt that the event refers to, if any.';
COMMENT ON COLUMN ql3_ledger.run_events.at IS 'when it was written, by the clock of the server';
COMMENT ON COLUMN ql3_ledger.run_events.dedupe_key IS 'Deduplication key, unique within the run.';
COMMENT ON COLUMN ql3_ledger.run_events.facts IS 'Details of the event.';
