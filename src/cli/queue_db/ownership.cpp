#include "cli/queue_db/ownership.hpp"

#include <map>
#include <vector>

#include <fmt/format.h>

#include "cli/queue_db/script.hpp"
#include "cli/presets/quoting.hpp"
#include "cli/presets/script.hpp"
#include "cli/base/remedy.hpp"

namespace ql3::cli::watch {

namespace {

constexpr const char* owner_change_query =
#include "cli/queue_db/sql/owner_change.sql.inc"
    ;
constexpr const char* transfer_access_script =
#include "cli/queue_db/sql/transfer_access.sql.inc"
    ;
constexpr const char* transfer_shared_script =
#include "cli/queue_db/sql/transfer_shared.sql.inc"
    ;

constexpr const char* transfer_start =
    R"(-- Gives ql3's objects to role @heir_name@.
-- Run this only if role @former_name@ has owned the job table.
-- It needs a superuser, or a member of both roles. Repeat it if it times out.
BEGIN;
SET LOCAL search_path = pg_catalog, pg_temp;
SET LOCAL citus.enable_ddl_propagation = off;
SET LOCAL lock_timeout = '500ms';
)";

// A pattern for the library's other tables that ql3 uses. An application can keep any library in
// its own schema, so the schema proves nothing.
std::string library_tables(const presets::Preset& preset) {
  static const std::map<std::string, std::string> patterns = {
      {"graphile-worker", "^_private_(job_queues|tasks)$"},
      {"oban", "^oban_(peers|producers)$"},
      {"pg-boss", "^(instance|queue|version)$"},
      {"pgqueuer", "^pgqueuer_log(_id_seq)?$"},
      {"procrastinate", "^procrastinate_"},
      {"river", "^river_queue$"},
      {"solid-queue", "^solid_queue_"}};
  const auto found = patterns.find(preset.name);
  return found == patterns.end() ? "^$" : found->second;
}

}  // namespace

std::string OwnerChange::text() const {
  return fmt::format(R"(the job table belongs to role "{}", but ql3's objects to role "{}")", heir,
                     former);
}

std::string OwnerChange::fix() const {
  if (allows_superuser) return "as a superuser, run " + setup_command(kind);
  return fmt::format(
      R"({}have a superuser or a member of both roles run the statements that "{}" prints; )"
      R"(then, as role "{}", run {})",
      is_certain ? "" : fmt::format(R"(if role "{}" has owned the table, )", former),
      setup_command(kind, "--dry-run"), heir, setup_command(kind));
}

std::optional<OwnerChange> find_owner_change(Connection& connection, const presets::Queue& queue) {
  if (queue.installed_revision < presets::first_revision_with_home) return std::nullopt;
  const Result found = query_pinned(
      connection,
      fill_script(owner_change_query,
                  {{"schema", presets::sql_literal(queue.schema)},
                   {"table", presets::sql_literal(queue.preset.table)},
                   {"installer", presets::sql_literal(queue.installer)},
                   {"home", presets::sql_literal(queue.installed_home)},
                   {"recovery", presets::sql_literal(queue.preset.prefix() + "_recovery")}}));
  if (found.rows() == 0) return std::nullopt;
  const std::string former(found.text(0, 0));
  const bool is_certain = queue.trusts_installer && former == queue.installer;
  return OwnerChange{queue.settings.kind, former, std::string(found.text(0, 1)), is_certain,
                     is_certain && found.boolean(0, 2)};
}

std::string transfer_script(Connection& connection, const OwnerChange& change,
                            std::span<const presets::Queue> queues, bool allow_published) {
  ScriptValues values = {{"former_name", presets::sql_literal(change.former)},
                         {"heir_name", presets::sql_literal(change.heir)},
                         {"allow_published", allow_published ? "true" : "false"}};
  std::string script = fill_script(transfer_start, values);
  std::vector<std::string> kinds;
  for (presets::Queue queue : queues) {
    const std::optional<OwnerChange> own = find_owner_change(connection, queue);
    if (!own || own->former != change.former || own->heir != change.heir) continue;
    kinds.push_back(own->kind);
    values["schema"] = presets::sql_literal(queue.schema);
    values["table"] = presets::sql_literal(queue.preset.table);
    values["library_tables"] = presets::sql_literal(library_tables(queue.preset));
    queue.trusts_installer = true;
    script +=
        fmt::format("\n-- Kind {}\n{}{}", own->kind, fill_script(transfer_access_script, values),
                    presets::render(queue, presets::common_template("prepare")));
  }
  values["kinds"] = presets::sql_literal(array_parameter(kinds));
  return fmt::format("{}\n{}COMMIT;\n", script, fill_script(transfer_shared_script, values));
}

}  // namespace ql3::cli::watch
