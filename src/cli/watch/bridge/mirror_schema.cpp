#include "cli/watch/bridge/mirror_schema.hpp"

#include <string>

#include <fmt/format.h>

#include "cli/queue_db/script.hpp"

namespace ql3::cli::watch {

namespace {

constexpr int mirror_revision = 2;

constexpr const char* mirror_start = R"(
BEGIN ISOLATION LEVEL READ COMMITTED;
SET LOCAL search_path = pg_catalog, pg_temp;
SET LOCAL client_min_messages = warning;
SELECT pg_advisory_xact_lock(hashtextextended('ql3 watch', 0));
)";

constexpr const char* mirror_definitions =
#include "cli/watch/bridge/sql/mirror_tables.sql.inc"
// The functions need the tables.
#include "cli/watch/bridge/sql/mirror_audit.sql.inc"
#include "cli/watch/bridge/sql/mirror_holds.sql.inc"
#include "cli/watch/bridge/sql/mirror_jobs.sql.inc"
    "REVOKE ALL ON ALL FUNCTIONS IN SCHEMA ql3_watch FROM PUBLIC;";

bool has_later_mirror(Connection& control) {
  const char* const find_own_table =
      "SELECT FROM pg_tables WHERE (schemaname, tablename, tableowner)"
      " = ('ql3_watch', 'revision', current_user)";
  return query_pinned(control, find_own_table).rows() > 0 &&
         query_pinned(control, "SELECT revision FROM ql3_watch.revision").integer(0, 0) >
             mirror_revision;
}

}  // namespace

void install_mirrors(const ConnectionOptions& database, const std::vector<Source>& sources,
                     bool is_private) {
  Connection control(database);
  std::string script = mirror_start;
  if (!has_later_mirror(control)) script += mirror_definitions;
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
