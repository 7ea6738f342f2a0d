#include "cli/findings/exposed_jobs.hpp"

#include <map>
#include <string>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "cli/presets/quoting.hpp"
#include "cli/queue_db/script.hpp"

namespace ql3::cli::findings {

namespace {

constexpr const char* exposed_jobs_query =
#include "cli/findings/sql/exposed_jobs.sql.inc"
    ;

// The rows of the query's table "given".
std::vector<std::string> describing_relations(std::span<const presets::Queue> queues,
                                              std::span<const watch::SourceName> sources) {
  using presets::sql_literal;
  std::vector<std::string> rows;
  std::map<std::string, std::string> job_tables;
  for (const presets::Queue& queue : queues) {
    if (queue.installed_revision == 0) continue;
    const std::string table =
        fmt::format("ARRAY[{}, {}]", sql_literal(queue.schema), sql_literal(queue.preset.table));
    job_tables[queue.settings.kind] = table;
    rows.push_back(fmt::format("({}, ARRAY[{}, {}], {}, ARRAY[{}, {}])", table,
                               sql_literal(queue.home()), sql_literal(queue.schema),
                               sql_literal(queue.preset.prefix() + "_"),
                               sql_literal(queue.preset.view), sql_literal(queue.preset.records)));
  }
  for (const watch::SourceName& source : sources) {
    const auto table = job_tables.find(source.kind);
    // The queue's schema may have views of the shared tables.
    rows.push_back(
        fmt::format("({0}, {1} || ({0})[1], 'ql3_watch_', ARRAY[]::text[])",
                    table == job_tables.end() ? watch::name_parts(source.view) : table->second,
                    watch::name_parts(source.schema)));
  }
  return rows;
}

}  // namespace

std::optional<Finding> find_exposed_jobs(Connection& connection,
                                         std::span<const presets::Queue> queues,
                                         std::span<const watch::SourceName> sources) {
  constexpr const char* has_row_security =
      "SELECT EXISTS (SELECT FROM pg_class WHERE relrowsecurity)";
  if (!watch::query_pinned(connection, has_row_security).boolean(0, 0)) return std::nullopt;
  const std::vector<std::string> given = describing_relations(queues, sources);
  if (given.empty()) return std::nullopt;
  const Result found = watch::query_pinned(
      connection,
      watch::fill_script(exposed_jobs_query, {{"given", fmt::to_string(fmt::join(given, ", "))}}));
  if (found.rows() == 0) return std::nullopt;
  return advisory(warning(
      "jobs_exposed",
      fmt::format(R"(role "{}" can read in {} the jobs that row security hides from it)",
                  found.text(0, 0), found.text(0, 1)),
      fmt::format("unless these roles may see the jobs of every tenant, leave ql3's tables out of "
                  "any dump that they make, and run as the owner: {}",
                  found.text(0, 2))));
}

}  // namespace ql3::cli::findings
