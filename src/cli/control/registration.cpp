// The objects that "ql3 watch" adds to the queue's database.
#include "cli/control/registration.hpp"

#include <fmt/format.h>

#include "cli/presets/quoting.hpp"
#include "core/names.hpp"

namespace ql3::cli::watch {

namespace {

constexpr Clock::Length registration_limit = std::chrono::seconds(30);

constexpr const char* registration_start = R"(BEGIN ISOLATION LEVEL READ COMMITTED;
SET LOCAL search_path = pg_catalog, pg_temp;
SET LOCAL client_min_messages = warning;
SELECT pg_advisory_xact_lock(hashtextextended('ql3 watch', 0));
)";

// {0} is the schema.
constexpr const char* shared_watch_objects = R"(
-- State that all "ql3 watch" processes share, and that outlives their state directories.
CREATE TABLE IF NOT EXISTS {0}.ql3_watch_sources (
  kind         text PRIMARY KEY,
  relation     text NOT NULL,
  transition   text NOT NULL,
  is_preset    boolean NOT NULL,
  registration uuid NOT NULL DEFAULT gen_random_uuid()
);

-- Parked jobs. An empty id pauses the whole kind.
CREATE TABLE IF NOT EXISTS {0}.ql3_watch_holds (
  kind   text REFERENCES {0}.ql3_watch_sources ON DELETE CASCADE,
  id     text CHECK (octet_length(id) <= 255),
  reason text NOT NULL CHECK (btrim(reason) <> ''),
  token  uuid NOT NULL DEFAULT gen_random_uuid(),
  PRIMARY KEY (kind, id)
);

CREATE TABLE IF NOT EXISTS {0}.ql3_watch_sightings (
  kind    text REFERENCES {0}.ql3_watch_sources ON DELETE CASCADE,
  name    text,
  place   text,
  facts   text NOT NULL,
  seen_at timestamptz NOT NULL DEFAULT clock_timestamp(),
  used_at timestamptz NOT NULL DEFAULT now(),
  PRIMARY KEY (kind, name, place)
);

CREATE TABLE IF NOT EXISTS {0}.ql3_watch_presence (
  kind    text REFERENCES {0}.ql3_watch_sources ON DELETE CASCADE,
  owner   text,
  place   text NOT NULL,
  seen_at timestamptz NOT NULL DEFAULT now(),
  PRIMARY KEY (kind, owner)
);

-- Calls the transition for each verdict. An error affects only its own job, and the jobs that are
-- not reached in time get no result.
CREATE OR REPLACE FUNCTION {0}.ql3_watch_apply(job_kind text, verdicts jsonb, transition text)
RETURNS TABLE (job_id text, result text, error text)
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  job record;
  changed boolean;
BEGIN
  -- A new hold waits for this lock, so no verdict is applied after the hold has committed.
  LOCK TABLE {0}.ql3_watch_holds IN ROW SHARE MODE;
  IF NOT EXISTS (SELECT FROM {0}.ql3_watch_sources WHERE kind = job_kind) THEN
    RAISE 'kind % was detached', job_kind;
  END IF;
  SET CONSTRAINTS ALL IMMEDIATE;
  FOR job IN
    SELECT v.*, EXISTS (SELECT FROM {0}.ql3_watch_holds AS h
                         WHERE h.kind = job_kind AND h.id IN ('', v.id)) AS held
      FROM jsonb_to_recordset(verdicts)
           AS v (id text, run_id text, lost_at timestamptz, verdict text, evidence jsonb)
  LOOP
    job_id := job.id;
    result := 'held';
    error := NULL;
    IF NOT job.held THEN
      BEGIN
        EXECUTE format('SELECT %s($1, $2, $3, $4, $5)', transition)
           INTO changed USING job.id, job.run_id, job.lost_at, job.verdict, job.evidence;
        result := CASE WHEN changed THEN 'applied' ELSE 'stale' END;
      EXCEPTION WHEN OTHERS OR query_canceled OR assert_failure THEN
        result := 'failed';
        error := format('%s (SQLSTATE %s)', left(SQLERRM, 500), SQLSTATE);
      END;
    END IF;
    RETURN NEXT;
    EXIT WHEN clock_timestamp() > statement_timestamp() + interval '2 s';
  END LOOP;
END $$;

-- Adopt nothing of another role, and undo default privileges.
DO $$
DECLARE
  home constant oid := (SELECT typnamespace FROM pg_type
                         WHERE oid = pg_typeof(NULL::{0}.ql3_watch_sources));
  object record;
  grantee text;
BEGIN
  FOR object IN
    SELECT 'TABLE ' || oid::regclass AS name, relowner AS owner, relacl AS acl FROM pg_class
     WHERE relnamespace = home AND relname ~ '^ql3_watch_(sources|holds|sightings|presence)$'
    UNION ALL
    SELECT 'FUNCTION ' || oid::regprocedure, proowner, coalesce(proacl, acldefault('f', proowner))
      FROM pg_proc WHERE pronamespace = home AND proname = 'ql3_watch_apply'
  LOOP
    IF pg_get_userbyid(object.owner) <> current_user THEN
      RAISE '% belongs to another role', object.name;
    END IF;
    FOR grantee IN
      SELECT format('%s ON %s FROM %s', a.privilege_type, object.name,
                    CASE a.grantee WHEN 0 THEN 'PUBLIC' ELSE a.grantee::regrole::text END)
        FROM aclexplode(object.acl) AS a
       WHERE a.grantee <> object.owner AND a.privilege_type <> 'SELECT'
    LOOP
      EXECUTE 'REVOKE ' || grantee;
    END LOOP;
  END LOOP;
END $$;

-- These names are run as SQL. A later "GRANT ... ON ALL TABLES" must not let others change them.
CREATE OR REPLACE FUNCTION {0}.ql3_watch_guard() RETURNS trigger
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  IF NOT pg_has_role((SELECT relowner FROM pg_class WHERE oid = TG_RELID), 'USAGE') THEN
    RAISE 'only the owner of table % may change it', TG_RELID::regclass;
  END IF;
  RETURN NULL;
END $$;
ALTER FUNCTION {0}.ql3_watch_guard() OWNER TO CURRENT_USER;
DROP TRIGGER IF EXISTS ql3_guard ON {0}.ql3_watch_sources;
CREATE TRIGGER ql3_guard BEFORE INSERT OR UPDATE OR DELETE OR TRUNCATE ON {0}.ql3_watch_sources
  FOR EACH STATEMENT EXECUTE FUNCTION {0}.ql3_watch_guard();
)";

}  // namespace

std::string registration_script(const SourceName& source) {
  return registration_start + fmt::format(shared_watch_objects, source.schema) +
         fmt::format(R"(
INSERT INTO {}.ql3_watch_sources VALUES ('{}', {}, {}, {})
    ON CONFLICT (kind) DO UPDATE SET relation = excluded.relation, transition = excluded.transition;
COMMIT;
)",
                     source.schema, source.kind, presets::sql_literal(source.view),
                     presets::sql_literal(source.transition), source.is_preset);
}

std::vector<SourceName> registered_sources(Connection& queue) {
  const Result schemas = queue.query(
      "SELECT schemaname FROM pg_catalog.pg_tables"
      " WHERE tablename = 'ql3_watch_sources' AND tableowner = current_user ORDER BY 1",
      {}, registration_limit);
  std::vector<SourceName> sources;
  for (int at = 0; at < schemas.rows(); ++at) {
    const std::string schema = presets::sql_identifier(schemas.text(at, 0));
    const std::string statement = fmt::format(
        "SELECT kind, relation, transition, is_preset, registration FROM {}.ql3_watch_sources",
        schema);
    const Result rows = queue.query(statement.c_str(), {}, registration_limit);
    for (int row = 0; row < rows.rows(); ++row) {
      const auto text = [&](int column) { return std::string(rows.text(row, column)); };
      if (!is_kind(text(0))) continue;
      sources.push_back({text(0), schema, text(1), text(2), rows.boolean(row, 3), text(4)});
    }
  }
  return sources;
}

void unregister_source(Connection& queue, const SourceName& source) {
  queue.run(registration_start + fmt::format(R"(
      LOCK TABLE {0}.ql3_watch_holds;
      DELETE FROM {0}.ql3_watch_sources WHERE kind = '{1}';
      DO $$ BEGIN
        IF NOT EXISTS (SELECT FROM {0}.ql3_watch_sources) THEN
          DROP TABLE {0}.ql3_watch_holds, {0}.ql3_watch_sightings, {0}.ql3_watch_presence,
                     {0}.ql3_watch_sources;
          DROP FUNCTION {0}.ql3_watch_apply(text, jsonb, text), {0}.ql3_watch_guard();
        END IF;
      END $$;
      COMMIT)",
                                             source.schema, source.kind),
            registration_limit);
}

}  // namespace ql3::cli::watch
