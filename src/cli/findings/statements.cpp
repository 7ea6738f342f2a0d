#include "cli/findings/statements.hpp"

#include <algorithm>
#include <optional>
#include <string>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "cli/findings/table_options.hpp"
#include "cli/base/log.hpp"
#include "cli/presets/statements.hpp"
#include "cli/base/remedy.hpp"
#include "client/store_error.hpp"

namespace ql3::cli::findings {

namespace {

struct StatementPlan {
  std::string error;
  std::string path;
  bool is_checked = true;
};

StatementPlan plan_statement(inspect::QueueReader& reader, const presets::Queue& queue,
                             const std::string& option, bool trusts_session) {
  const std::string query =
      fmt::format("SELECT * FROM @home@.@prefix@_plan_then('{}', {})", option, trusts_session);
  const nlohmann::json row = reader.rows(queue, query).at(0);
  return {inspect::text_of(row, "ql3_error"), inspect::text_of(row, "ql3_path"),
          row.at("ql3_is_checked") == true};
}

std::optional<Finding> examine_statement(inspect::QueueReader& reader, const presets::Queue& queue,
                                         const std::string& option) {
  const std::string command =
      setup_command(queue.settings.kind, fmt::format("{} STATEMENT", option));
  StatementPlan plan = plan_statement(reader, queue, option, false);
  if (plan.error.empty()) return std::nullopt;
  // The statement works where the whole application has its search path in DATABASE_URL, in
  // PGOPTIONS or in the server's configuration.
  if (plan.is_checked) {
    plan = plan_statement(reader, queue, option, true);
    if (plan.error.empty()) {
      return warning("statement_path",
                     option +
                         " fails in a wrapper that lacks the search path of this connection, or "
                         "whose role is no member of the table's owner",
                     "qualify its names with their schemas: " + command);
    }
  }
  if (!plan.is_checked) {
    return warning("statement_unchecked", fmt::format("{} was not checked: {}", option, plan.error),
                   "run ql3 doctor on the primary when the statement's tables are not locked");
  }
  return failure("statement_broken",
                 fmt::format("{} would keep a dead worker's job marked as running: {} (with the "
                             "search path {})",
                             option, plan.error, plan.path),
                 "grant the job table's owner any privilege that it lacks; or correct the "
                 "statement, or qualify its names: " +
                     command);
}

}  // namespace

std::vector<Finding> examine_statements(inspect::QueueReader& reader, const presets::Queue& queue) {
  std::vector<Finding> found = examine_table_options(reader, queue);
  if (!queue.has_known_objects()) return found;
  for (const std::string& option : presets::statement_options(queue.settings)) {
    if (const auto finding = examine_statement(reader, queue, option))
      found.push_back(finding->of(queue.settings.kind));
  }
  return found;
}

bool check_statements(inspect::QueueReader& reader, const presets::Queue& queue) {
  bool is_sound = true;
  try {
    for (const Finding& each : examine_statements(reader, queue)) {
      const bool fails = each.severity == Severity::fail && each.check != excluded_value_check;
      log::write(fails ? log::Rank::error : log::Rank::warn,
                 fmt::format("{}: {}; {}", each.kind, each.text, each.fix));
      if (fails) is_sound = false;
    }
  } catch (const StoreError& error) {
    log::warn("{}: its options were not checked: {}", queue.settings.kind, error.what());
  }
  return is_sound;
}

bool check_statements(const ConnectionOptions& database, const std::vector<std::string>& kinds) {
  inspect::QueueReader reader(database);
  bool are_sound = true;
  for (const presets::Queue& queue : reader.queues()) {
    const bool is_wanted = kinds.empty() || std::ranges::count(kinds, queue.settings.kind) > 0;
    if (is_wanted && !check_statements(reader, queue)) are_sound = false;
  }
  return are_sound;
}

}  // namespace ql3::cli::findings
