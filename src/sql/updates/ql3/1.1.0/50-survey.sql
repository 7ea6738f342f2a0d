
-- Surveys: watching workers without claiming their jobs ----------------------------------------------------------

-- Presence and checks describe running supervisors, which write them again within seconds. They are not dumped.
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
SELECT pg_extension_config_dump('ql3.worker_sightings', '');

CREATE VIEW ql3.supervisors WITH (security_barrier) AS
  SELECT p.kind, p.owner, p.probe, p.started_at, p.seen_at, p.checked_at,
         NOT p.stopped AND p.seen_at > statement_timestamp() - interval '20 s'
                       AND p.seen_at < statement_timestamp() + interval '20 s' AS running
    FROM ql3.supervisor_presence AS p
   WHERE ql3.may_see(p.kind);
COMMENT ON VIEW ql3.supervisors IS
  'The supervisors of the last day, by kind. running is false after a clean stop, or 20 seconds without a heartbeat';

CREATE VIEW ql3.workers WITH (security_barrier) AS
  SELECT w.kind, w.worker, w.state, w.reason, w.alive_after, w.alive_before, w.changed_at, w.owner, p.checked_at,
         coalesce(NOT p.stopped AND p.checks_expire_at > statement_timestamp(), false) AS fresh
    FROM ql3.worker_checks AS w
    LEFT JOIN ql3.supervisor_presence AS p ON p.kind = w.kind AND p.owner = w.owner
   WHERE ql3.may_see(w.kind);
COMMENT ON VIEW ql3.workers IS
  'What the built-in probes last found for each worker: alive, dead, unknown, or elsewhere (on a host without a supervisor). '
  'fresh is false once the supervisor has stopped checking. If a name was reused, alive applies only to jobs that started '
  'between alive_after and alive_before, and reason describes the other jobs';

CREATE TYPE ql3.surveyed_worker AS (
  worker text, jobs bigint, first_started_at timestamptz, last_started_at timestamptz, next_lost_at timestamptz, next_id text
);
COMMENT ON TYPE ql3.surveyed_worker IS 'A row of ql3_survey';
CREATE FUNCTION ql3.ql3_survey(kind text, after_lost_at timestamptz DEFAULT NULL, after_id text DEFAULT NULL,
    batch integer DEFAULT 10000)
  RETURNS SETOF ql3.surveyed_worker LANGUAGE c VOLATILE PARALLEL UNSAFE COST 10000 ROWS 100
  SET search_path = pg_catalog, pg_temp AS 'MODULE_PATHNAME', 'ql3_survey';
COMMENT ON FUNCTION ql3.ql3_survey IS
  'Reads up to batch jobs (at most 20,000) and returns one row per worker, whose identity columns are given as JSON text. '
  'If the batch was full, one row has next_lost_at and next_id: pass them to continue. Writes nothing';

CREATE TYPE ql3.surveyed_job AS (worker text, id text, lost_at timestamptz, started_at timestamptz, claim text);
COMMENT ON TYPE ql3.surveyed_job IS 'A row of ql3_survey_jobs';
CREATE FUNCTION ql3.ql3_survey_jobs(kind text, after_lost_at timestamptz DEFAULT NULL, after_id text DEFAULT NULL,
    batch integer DEFAULT 10000, workers text[] DEFAULT NULL)
  RETURNS SETOF ql3.surveyed_job LANGUAGE c VOLATILE PARALLEL UNSAFE COST 10000 ROWS 100
  SET search_path = pg_catalog, pg_temp AS 'MODULE_PATHNAME', 'ql3_survey_jobs';
COMMENT ON FUNCTION ql3.ql3_survey_jobs IS
  'Returns the jobs of these workers (NULL: all) within one batch of ql3_survey. claim tells whether ql3_claim_jobs would '
  'take the job: now, early (only as an urgent job) or no. Writes nothing';

CREATE TYPE ql3.attached_kind AS (kind text, names_workers boolean);
COMMENT ON TYPE ql3.attached_kind IS 'A row of ql3_kinds';
CREATE FUNCTION ql3.ql3_kinds()
  RETURNS SETOF ql3.attached_kind LANGUAGE c VOLATILE PARALLEL UNSAFE COST 100 ROWS 4
  SET search_path = pg_catalog, pg_temp AS 'MODULE_PATHNAME', 'ql3_kinds';
COMMENT ON FUNCTION ql3.ql3_kinds IS
  'The attached kinds that the caller may claim. names_workers is true for a preset, and for a source that has the column '
  'worker_name or incarnation_state';

CREATE FUNCTION ql3.ql3_claim_jobs(owner text, page_size integer, lease interval, token uuid, kinds text[],
    surveyed_kinds text[], job_kinds text[], ids text[], lost_ats timestamptz[], urgent integer DEFAULT 0)
  RETURNS SETOF ql3.claimed_target LANGUAGE c VOLATILE PARALLEL UNSAFE COST 1000 ROWS 16
  SET search_path = pg_catalog, pg_temp AS 'MODULE_PATHNAME', 'ql3_claim_jobs';
COMMENT ON FUNCTION ql3.ql3_claim_jobs IS
  'Like ql3_claim, but takes the named jobs first, and of surveyed_kinds only those and jobs that are due again. The first '
  '"urgent" named jobs have new evidence: they do not wait for a retry whose note begins with running or unknown. '
  'Pass NULL for no surveyed kinds or no named jobs';

CREATE TYPE ql3.supervisor_place AS (place text);
COMMENT ON TYPE ql3.supervisor_place IS 'A row of ql3_heartbeat';
CREATE FUNCTION ql3.ql3_heartbeat(owner text, kind text, probe text, place text DEFAULT NULL, stopped boolean DEFAULT false)
  RETURNS SETOF ql3.supervisor_place LANGUAGE c VOLATILE PARALLEL UNSAFE COST 100 ROWS 4
  SET search_path = pg_catalog, pg_temp AS 'MODULE_PATHNAME', 'ql3_heartbeat';
COMMENT ON FUNCTION ql3.ql3_heartbeat IS
  'Records that a supervisor runs; call it every 5 seconds. If place is given, returns the places of all supervisors of the '
  'kind that may still be running';

CREATE FUNCTION ql3.ql3_report_workers(owner text, kind text, valid_seconds integer, workers text[], states text[],
    reasons text[], alive_afters timestamptz[], alive_befores timestamptz[])
  RETURNS boolean LANGUAGE c VOLATILE PARALLEL UNSAFE COST 1000
  SET search_path = pg_catalog, pg_temp AS 'MODULE_PATHNAME', 'ql3_report_workers';
COMMENT ON FUNCTION ql3.ql3_report_workers IS
  'Replaces a supervisor''s results in ql3.workers (at most 20,000), writing only what changed. Returns false, and changes '
  'nothing, before the supervisor''s first heartbeat or while another report is in progress';

CREATE TYPE ql3.sighting AS (name text, place text, facts text);
COMMENT ON TYPE ql3.sighting IS 'A row of ql3_sightings';
CREATE FUNCTION ql3.ql3_sightings(kind text, names text[])
  RETURNS SETOF ql3.sighting LANGUAGE c VOLATILE PARALLEL UNSAFE COST 1000 ROWS 100
  SET search_path = pg_catalog, pg_temp AS 'MODULE_PATHNAME', 'ql3_sightings';
COMMENT ON FUNCTION ql3.ql3_sightings IS 'The stored sightings under these names (at most 20,000), oldest first';

CREATE FUNCTION ql3.ql3_record_sightings(kind text, names text[], places text[], facts text[], used_names text[] DEFAULT '{}')
  RETURNS void LANGUAGE c VOLATILE PARALLEL UNSAFE COST 1000
  SET search_path = pg_catalog, pg_temp AS 'MODULE_PATHNAME', 'ql3_record_sightings';
COMMENT ON FUNCTION ql3.ql3_record_sightings IS
  'Stores sightings, marks those under used_names as still needed, and prunes those that were not needed for a week. '
  'A name keeps its latest 256 places';
