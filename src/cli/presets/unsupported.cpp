#include "cli/presets/unsupported.hpp"

#include <chrono>
#include <vector>

#include <fmt/format.h>

#include "cli/presets/queue.hpp"

namespace ql3::cli::presets {

namespace {

// A table with a name such as "jobs" may be the application's own. So its name or its schema must
// have the last word of the preset's name, as river_job and pgboss.job do.
bool is_named_after_library(const Queue& queue) {
  const std::string word = queue.preset.name.substr(queue.preset.name.rfind('-') + 1);
  return (queue.schema + "." + queue.preset.table).find(word) != std::string::npos;
}

bool schema_has_tables(Connection& connection, const std::string& schema) {
  const Parameter parameters[] = {schema};
  const char* const query = "SELECT FROM pg_catalog.pg_tables WHERE schemaname = $1::name";
  return connection.query(query, parameters, std::chrono::seconds(30)).rows() > 0;
}

}  // namespace

std::string find_unsupported_table(Connection& connection, const std::string& preset_name,
                                   const std::string& schema) {
  const auto is_wanted = [&](const std::string& each) { return schema.empty() || schema == each; };
  for (const std::string& name : preset_names()) {
    if (!preset_name.empty() && preset_name != name) continue;
    const Preset preset = load_preset(name);
    const std::string reason =
        fmt::format("is not of a release that ql3 supports ({})", preset.releases);
    const std::vector<Queue> found = detect_queues(connection, preset);
    for (const Queue& each : found) {
      if (each.installed_revision == 0 && !each.has_columns && is_wanted(each.schema) &&
          is_named_after_library(each))
        return fmt::format("table {}.{} {}", each.schema, preset.table, reason);
    }
    // A library with a schema of its own may have renamed its table, as graphile-worker has.
    const std::string& own = preset.default_schema;
    if (found.empty() && own != "public" && is_wanted(own) && schema_has_tables(connection, own))
      return fmt::format("schema {} {}", own, reason);
  }
  return {};
}

}  // namespace ql3::cli::presets
