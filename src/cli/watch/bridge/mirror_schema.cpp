#include "cli/watch/bridge/mirror_schema.hpp"

#include <string>

#include <fmt/format.h>

namespace ql3::cli::watch {

namespace {

constexpr const char* mirror_tables = R"sql(
BEGIN ISOLATION LEVEL READ COMMITTED;
SET LOCAL search_path = pg_catalog, pg_temp;
SET LOCAL client_min_messages = warning;
SELECT pg_advisory_xact_lock(hashtextextended('ql3 watch', 0));
DO $install$ BEGIN
  IF EXISTS (SELECT FROM pg_namespace
              WHERE nspname = 'ql3_watch' AND pg_get_userbyid(nspowner) = current_user) THEN
    RETURN;
  END IF;
  CREATE SCHEMA ql3_watch;
  CREATE SCHEMA ql3_mirror;  -- a view and a transition for each kind

  CREATE TABLE ql3_watch.kinds (kind text PRIMARY KEY, registration uuid, definition text);
  CREATE UNLOGGED TABLE ql3_watch.pulls (
    kind text PRIMARY KEY, pulled_at timestamptz, error text, unmirrored bigint);

  -- The jobs that are not known to be healthy. Those with a verdict are the outbox.
  CREATE UNLOGGED TABLE ql3_watch.jobs (
    kind text, id text, run_id text, status text, created_at timestamptz, lost_at timestamptz,
    source jsonb, hash bigint,
    verdict text, evidence jsonb, decided_at timestamptz, sent boolean,
    error text, failed_at timestamptz,
    PRIMARY KEY (id, kind));
  CREATE INDEX ON ql3_watch.jobs (lost_at, id);
  CREATE INDEX ON ql3_watch.jobs (kind) WHERE verdict IS NOT NULL;

  -- The holds of the queue's database as last seen: the base of a three-way merge.
  CREATE TABLE ql3_watch.holds (
    kind text, id text, token uuid, released boolean DEFAULT false, PRIMARY KEY (kind, id));

  -- An operator command asks for a synchronization, and for its job to be mirrored.
  CREATE UNLOGGED TABLE ql3_watch.requests (
    request uuid, kind text, id text CHECK (octet_length(id) <= 255),
    made_at timestamptz DEFAULT now(), served boolean DEFAULT false, result text);
  ALTER TABLE ql3_watch.requests ENABLE ROW LEVEL SECURITY;
  CREATE POLICY granted_kinds ON ql3_watch.requests USING (ql3.may_see(kind));

  CREATE VIEW ql3_watch.unmirrored_jobs WITH (security_barrier) AS
    SELECT kind, coalesce(unmirrored, 0) AS jobs, pulled_at AS counted_at
      FROM ql3_watch.pulls WHERE ql3.may_see(kind);
  GRANT USAGE ON SCHEMA ql3_watch TO PUBLIC;
  GRANT SELECT ON ql3_watch.unmirrored_jobs, ql3_watch.requests TO PUBLIC;
  GRANT INSERT (request, kind, id) ON ql3_watch.requests TO PUBLIC;
END $install$;
)sql";

constexpr const char* mirror_job_functions = R"sql(
-- An outdated mirror is unreadable, never empty.
CREATE OR REPLACE FUNCTION ql3_watch.is_current(job_kind text) RETURNS boolean
LANGUAGE plpgsql STABLE SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  pull ql3_watch.pulls;
BEGIN
  SELECT * INTO pull FROM ql3_watch.pulls WHERE kind = job_kind;
  IF pull.error IS NOT NULL THEN
    RAISE 'cannot read the queue: %', pull.error;
  ELSIF (abs(extract(epoch FROM clock_timestamp() - pull.pulled_at)) < 30) IS NOT TRUE THEN
    RAISE '"ql3 watch" has not read the queue in the last 30 seconds';
  END IF;
  RETURN true;
END $$;

CREATE OR REPLACE FUNCTION ql3_watch.decide(text, text, text, timestamptz, text, jsonb)
RETURNS boolean LANGUAGE plpgsql AS $$
DECLARE
  job record;
BEGIN
  -- Only the primary key may be used: thousands of jobs can have the same lost_at.
  UPDATE ql3_watch.jobs
     SET verdict = $5, evidence = $6, decided_at = clock_timestamp(), sent = false
   WHERE kind = $1 AND id = $2 AND (run_id = $3 AND lost_at = $4 AND verdict IS NULL) IS TRUE
  RETURNING error, failed_at INTO job;
  -- This puts the error of the real transition into the job's history.
  IF job.failed_at BETWEEN now() - interval '5 s' AND clock_timestamp() THEN
    RAISE '%', job.error;
  END IF;
  RETURN FOUND;
END $$;

CREATE OR REPLACE FUNCTION ql3_watch.store(job_kind text, fresh jsonb, gone bigint[])
RETURNS void LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  PERFORM pg_advisory_xact_lock(hashtextextended('ql3 watch', 0));
  INSERT INTO ql3_watch.jobs AS j
  SELECT job_kind, f.id, f.run_id, f.status, f.created_at, f.lost_at, f.source, f.hash
    FROM jsonb_populate_recordset(NULL::ql3_watch.jobs, fresh) AS f
      ON CONFLICT (id, kind) DO UPDATE
     SET run_id = excluded.run_id, status = excluded.status, created_at = excluded.created_at,
         lost_at = excluded.lost_at, source = excluded.source, hash = excluded.hash
   WHERE j.hash <> excluded.hash AND j.verdict IS NULL;  -- a verdict stays with its attempt
  IF gone <> '{}' THEN
    DELETE FROM ql3_watch.jobs
     WHERE kind = job_kind AND verdict IS NULL AND (hash IN (SELECT unnest(gone))) IS TRUE;
  END IF;
END $$;

-- Each verdict is returned once. Without ids: those that no supervisor is about to send.
CREATE OR REPLACE FUNCTION ql3_watch.take_verdicts(job_kind text, ids text[])
RETURNS jsonb LANGUAGE sql SET search_path = pg_catalog, pg_temp AS $$
  SELECT pg_advisory_xact_lock(hashtextextended('ql3 watch', 0));
  UPDATE ql3_watch.jobs SET verdict = NULL
   WHERE kind = job_kind AND verdict IS NOT NULL
     AND decided_at NOT BETWEEN now() - interval '15 s' AND clock_timestamp();
  WITH taken AS (
    UPDATE ql3_watch.jobs SET sent = true
     WHERE kind = job_kind AND verdict IS NOT NULL AND NOT sent
       AND coalesce(id = ANY (ids), evidence ? 'operator' OR decided_at < now() - interval '2 s')
    RETURNING id, run_id, lost_at, verdict, evidence)
  SELECT jsonb_agg(taken ORDER BY id) FROM taken
$$;

-- A verdict is never sent again. If it was not applied, the job gets a new check.
CREATE OR REPLACE FUNCTION ql3_watch.finish(job_kind text, verdicts jsonb, results jsonb)
RETURNS TABLE (job_id text, outcome text, problem text)
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp SET enable_seqscan = off SET jit = off AS $$
DECLARE
  by_operator boolean;
BEGIN
  PERFORM pg_advisory_xact_lock(hashtextextended('ql3 watch', 0));
  FOR job_id, by_operator IN
    SELECT v ->> 'id', v -> 'evidence' ? 'operator' FROM jsonb_array_elements(verdicts) AS v
  LOOP
    outcome := coalesce(results -> job_id ->> 0, 'unconfirmed');
    problem := results -> job_id ->> 1;
    IF outcome = 'applied' THEN
      DELETE FROM ql3_watch.jobs WHERE kind = job_kind AND id = job_id;
    ELSE
      UPDATE ql3_watch.jobs
         SET verdict = NULL, error = problem, failed_at = CASE outcome WHEN 'failed' THEN now() END
       WHERE kind = job_kind AND id = job_id;
    END IF;
    IF by_operator THEN
      UPDATE ql3_watch.requests
         SET result = concat_ws(': ', outcome, problem)
       WHERE kind = job_kind AND id = job_id AND result IS NULL;
    END IF;
    RETURN NEXT;
  END LOOP;
END $$;

CREATE OR REPLACE FUNCTION ql3_watch.attach(job_kind text, queue uuid, extra text[],
    has_start_time boolean, is_private boolean) RETURNS void LANGUAGE plpgsql AS $$
DECLARE
  attached constant boolean := job_kind IN (SELECT kind FROM ql3.ql3_kinds());
  known ql3_watch.kinds;
  query text;
BEGIN
  SELECT format('SELECT id, run_id, status, created_at, lost_at%s FROM ql3_watch.jobs'
                ' WHERE kind = %2$L AND verdict IS NULL AND ql3_watch.is_current(%2$L)',
                string_agg(format(CASE WHEN name = 'started_at' AND has_start_time
                                       THEN ', (source ->> %1$L)::timestamptz AS %1$I'
                                       ELSE ', nullif(source -> %1$L, ''null'') AS %1$I' END,
                                  name), ''), job_kind)
    INTO query FROM unnest(extra) AS name;
  SELECT * INTO known FROM ql3_watch.kinds WHERE kind = job_kind;
  IF attached AND known.registration IS DISTINCT FROM queue AND NOT is_private THEN
    RAISE object_in_use USING
      MESSAGE = format('kind %s of the control database belongs to another queue', job_kind),
      HINT = 'Detach it there, or use another control database.';
  ELSIF attached AND (known.registration, known.definition) = (queue, query) THEN
    RETURN;
  ELSIF attached THEN
    PERFORM ql3.ql3_detach_source(job_kind);
  END IF;

  DELETE FROM ql3_watch.jobs WHERE kind = job_kind;
  DELETE FROM ql3_watch.kinds WHERE kind = job_kind;
  INSERT INTO ql3_watch.kinds VALUES (job_kind, queue, query);
  DELETE FROM ql3_watch.pulls WHERE kind = job_kind;
  INSERT INTO ql3_watch.pulls VALUES (job_kind, now());  -- attaching reads the view
  EXECUTE format($create$
    DROP VIEW IF EXISTS ql3_mirror.%1$I;
    CREATE VIEW ql3_mirror.%1$I AS %2$s;
    CREATE OR REPLACE FUNCTION ql3_mirror.%1$I(
      judged_id text, judged_run text, judged_lost_at timestamptz, verdict text, evidence jsonb)
    RETURNS boolean LANGUAGE plpgsql SET enable_seqscan = off
    AS $body$ BEGIN RETURN ql3_watch.decide(%1$L, $1, $2, $3, $4, $5); END $body$
    $create$, job_kind, query);
  PERFORM ql3.ql3_attach_source(
    job_kind, format('ql3_mirror.%I', job_kind)::regclass,
    format('ql3_mirror.%I(text,text,timestamptz,text,jsonb)', job_kind)::regprocedure);
  DELETE FROM ql3_watch.pulls WHERE kind = job_kind;
END $$;
)sql";

constexpr const char* mirror_hold_functions = R"sql(
CREATE OR REPLACE FUNCTION ql3_watch.local_holds(job_kind text) RETURNS TABLE (id text, reason text)
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  RETURN QUERY
  SELECT p.id, coalesce(nullif(btrim(p.reason), ''), 'parked') FROM ql3.parked AS p
   WHERE p.kind = job_kind
  UNION ALL
  SELECT '', coalesce(nullif(btrim(latest.reason), ''), 'paused')
    FROM (SELECT a.action, a.reason FROM ql3.audit AS a
           WHERE a.kind = job_kind AND a.action IN ('pause', 'resume')
           ORDER BY a.event_id DESC LIMIT 1) AS latest
   WHERE latest.action = 'pause';
END $$;

-- What changed here since the last merge. A hold is released by its token, so that a delayed
-- statement cannot release a later hold on the same job.
CREATE OR REPLACE FUNCTION ql3_watch.hold_changes(job_kind text, OUT added jsonb, OUT ended uuid[])
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  PERFORM pg_advisory_xact_lock(hashtextextended('ql3 watch', 0));
  UPDATE ql3_watch.holds SET released = true
   WHERE kind = job_kind AND id NOT IN (SELECT id FROM ql3_watch.local_holds(job_kind));
  SELECT jsonb_object_agg(id, reason) INTO added FROM ql3_watch.local_holds(job_kind)
   WHERE id NOT IN (SELECT id FROM ql3_watch.holds WHERE kind = job_kind AND NOT released);
  SELECT array_agg(token) INTO ended FROM ql3_watch.holds WHERE kind = job_kind AND released;
END $$;

-- Repeats here what changed in the queue's database. `shared` maps each id to its hold.
CREATE OR REPLACE FUNCTION ql3_watch.merge_holds(job_kind text, shared jsonb) RETURNS void
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  why constant text := 'released in the queue''s database';
  hold record;
BEGIN
  PERFORM pg_advisory_xact_lock(hashtextextended('ql3 watch', 0));
  -- The limits keep the transaction short. The next call continues.
  FOR hold IN SELECT * FROM ql3_watch.holds WHERE kind = job_kind AND NOT shared ? id LIMIT 200 LOOP
    DELETE FROM ql3_watch.holds WHERE kind = job_kind AND id = hold.id;
    CONTINUE WHEN hold.released;
    IF hold.id = '' THEN
      PERFORM ql3.ql3_resume(job_kind, why);
    ELSE
      PERFORM ql3.ql3_release(kind, id, version, why) FROM ql3.parked
        WHERE kind = job_kind AND id = hold.id;
    END IF;
  END LOOP;

  FOR hold IN
    SELECT key AS id, value ->> 'reason' AS reason, (value ->> 'token')::uuid AS token
      FROM jsonb_each(shared)
     WHERE (value ->> 'token')::uuid
           NOT IN (SELECT token FROM ql3_watch.holds WHERE kind = job_kind)
     LIMIT 200
  LOOP
    IF hold.id = '' THEN
      PERFORM ql3.ql3_pause(job_kind, hold.reason);
    ELSE
      PERFORM ql3.ql3_import(job_kind, ARRAY[hold.id], '{manual}', '{0}', hold.reason);
      PERFORM ql3.ql3_park(job_kind, hold.id, version, hold.reason)
         FROM ql3.ql3_observe_one(job_kind, hold.id) WHERE state <> 'manual';
      -- Otherwise a park that lost a race would look like a release.
      CONTINUE WHEN NOT EXISTS (SELECT FROM ql3.parked WHERE kind = job_kind AND id = hold.id);
    END IF;
    INSERT INTO ql3_watch.holds VALUES (job_kind, hold.id, hold.token)
        ON CONFLICT (kind, id) DO UPDATE SET token = excluded.token, released = false;
  END LOOP;
END $$;

REVOKE ALL ON ALL FUNCTIONS IN SCHEMA ql3_watch FROM PUBLIC;
)sql";

}  // namespace

void install_mirrors(Connection& control, const std::vector<Source>& sources, bool is_private) {
  std::string script = std::string(mirror_tables) + mirror_job_functions + mirror_hold_functions;
  std::vector<std::string> kinds;
  for (const Source& source : sources) {
    kinds.push_back(source.kind);
    script += fmt::format("SELECT ql3_watch.attach('{}', '{}', {}, {}, {});", source.kind,
                          source.registration, array_literal(source.columns), source.has_start_time,
                          is_private);
  }
  if (is_private) {
    script += fmt::format(
        "SELECT ql3.ql3_detach_source(kind) FROM ql3.ql3_kinds() WHERE kind <> ALL ({});"
        "TRUNCATE ql3_watch.jobs, ql3_watch.pulls;",
        array_literal(kinds));
  }
  control.run(script + "COMMIT", std::chrono::seconds(60));
}

}  // namespace ql3::cli::watch
