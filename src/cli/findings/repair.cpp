#include "cli/findings/repair.hpp"

#include <algorithm>
#include <set>

#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include "cli/base/database_in_use.hpp"
#include "cli/queue_db/ownership.hpp"
#include "cli/queue_db/registration.hpp"
#include "cli/findings/setup.hpp"
#include "cli/findings/table_options.hpp"
#include "cli/presets/quoting.hpp"
#include "cli/presets/registration.hpp"
#include "cli/presets/table/sql_text.hpp"
#include "cli/base/remedy.hpp"
#include "client/store_error.hpp"

namespace ql3::cli::findings {

namespace {

using presets::TableOptions;

struct ColumnOption {
  const char* name;
  std::string TableOptions::*value;
  // The setup stores the columns of the options that have no such placeholder.
  const char* expression = nullptr;
  bool is_for_recovery = true;
};

constexpr ColumnOption column_options[] = {
    {"--running", &TableOptions::running},
    {"--requeue", &TableOptions::requeue},
    {"--fail", &TableOptions::fail},
    {"--fail-when", &TableOptions::fail_when},
    {"--worker", &TableOptions::worker},
    {"--started", &TableOptions::started},
    {"--type", &TableOptions::type, "@type@", false},
    {"--pid", &TableOptions::pid, "@pid@", false},
    {"--queue-column", &TableOptions::queue, "@queue:@", false},
    {"--ignore-columns", &TableOptions::ignore_columns, nullptr, false},
    {"--waiting", &TableOptions::waiting, "@waiting@", false},
    {"--due", &TableOptions::due, "@due@", false}};

std::set<std::string> names_in_option(const char* option, const std::string& value) {
  std::set<std::string> names;
  for (const presets::SqlToken& token : presets::split_sql(option, value)) {
    if (token.is_name()) names.insert(token.value);
  }
  return names;
}

// The statement may name a column of another table in the same way, so only job.NAME counts.
bool names_job_column(const char* option, const std::string& statement,
                      const std::set<std::string>& columns) {
  const std::vector<presets::SqlToken> tokens = presets::split_sql(option, statement);
  for (std::size_t at = 2; at < tokens.size(); ++at) {
    if (tokens[at - 2].is("job") && tokens[at - 1].is(".") && columns.contains(tokens[at].value))
      return true;
  }
  return false;
}

std::set<std::string> present_columns(Connection& connection, const presets::Queue& queue) {
  std::set<std::string> names;
  for (const oncall::Row& row : oncall::fetch(
           connection, "SELECT attname FROM pg_catalog.pg_attribute WHERE attrelid = $1::oid",
           {queue.table_oid})) {
    names.insert(row[0]);
  }
  return names;
}

// Only the server can tell a column from another name in an expression. Any other error recurs in
// the read that needs the option.
bool has_undefined_column(inspect::QueueReader& reader, const presets::Queue& queue,
                          const char* expression) {
  try {
    reader.rows(queue, fmt::format("SELECT FROM @table@ WHERE false AND ({}) IS NULL", expression));
    return false;
  } catch (const StoreError& error) {
    if (error.sqlstate().empty() || error.code() == StoreCode::locked) throw;
    return error.sqlstate() == "42703";
  }
}

std::optional<Finding> find_stale_options(inspect::QueueReader& reader, const presets::Queue& queue,
                                          const presets::JobTable& table) {
  const std::set<std::string> present = present_columns(reader.connection(), queue);
  std::set<std::string> lost = names_in_option("--ignore-columns", table.options.ignore_columns);
  for (const presets::TableColumn& column : table.columns) lost.insert(column.name);
  std::erase_if(lost, [&](const std::string& name) { return present.contains(name); });

  std::vector<std::string> stale;
  std::vector<std::string> words;
  bool stops_recovery = false;
  for (const ColumnOption& option : column_options) {
    const std::string& value = table.options.*option.value;
    const std::set<std::string> names = names_in_option(option.name, value);
    if (std::ranges::includes(present, names)) continue;
    const bool is_stale = option.expression != nullptr
                              ? has_undefined_column(reader, queue, option.expression)
                              : std::ranges::find_first_of(names, lost) != names.end();
    if (!is_stale) continue;
    stale.emplace_back(option.name);
    words.insert(words.end(), {option.name, sql_for_shell(value)});
    stops_recovery |= option.is_for_recovery;
  }
  for (const auto& [name, value] : {std::pair("--then", table.options.then),
                                    std::pair("--then-failed", queue.settings.then_failed)}) {
    if (!names_job_column(name, value, lost)) continue;
    stale.emplace_back(name);
    words.insert(words.end(), {name, sql_for_shell(value)});
  }
  if (stale.empty()) return std::nullopt;

  const std::string& kind = queue.settings.kind;
  const std::string text =
      fmt::format("the table has lost a column of {}{}", fmt::join(stale, ", "),
                  lost.empty() ? "" : fmt::format(": \"{}\"", fmt::join(lost, "\", \"")));
  return damage_finding(kind, {text, !stops_recovery},
                        "rename or remove that column in this command, and run it: " +
                            setup_command(kind, fmt::to_string(fmt::join(words, " "))));
}

constexpr const char* forced_policy_query = R"(
SELECT c.oid::regclass FROM pg_class AS c JOIN pg_roles AS r ON r.oid = relowner
 WHERE c.oid = {} AND relrowsecurity AND relforcerowsecurity AND NOT (rolsuper OR rolbypassrls))";

// Only the extension reads a source through its policies.
std::optional<Finding> find_forced_policy(Connection& connection, const presets::Queue& queue) {
  const Result table =
      watch::query_pinned(connection, fmt::format(forced_policy_query, queue.table_oid));
  if (table.rows() == 0) return std::nullopt;
  const auto is_of_wrappers = [&](const watch::SourceName& each) {
    return each.kind == queue.settings.kind && each.by_wrappers();
  };
  if (presets::has_extension(connection) &&
      std::ranges::none_of(watch::registered_sources(connection), is_of_wrappers))
    return std::nullopt;
  return damage_finding(
      queue.settings.kind, {"row-level security applies to the table's owner, and could hide jobs"},
      fmt::format(R"(if no application relies on those policies as role "{}", and the table )"
                  "may be locked until its open transactions have ended, run: ALTER TABLE {} NO "
                  "FORCE ROW LEVEL SECURITY;",
                  queue.owner, table.text(0, 0)));
}

}  // namespace

std::optional<Finding> find_repair_obstacle(inspect::QueueReader& reader,
                                            const presets::Queue& queue) {
  const std::string& kind = queue.settings.kind;
  if (const auto change = watch::find_owner_change(reader.connection(), queue))
    return damage_finding(kind, {change->text()}, change->fix());
  if (queue.owner.empty()) {
    const std::string renamed =
        queue.settings.table ? "if it was renamed, run " + setup_command(kind, "--table NAME")
                             : "restore it, and run " + setup_command(kind);
    return damage_finding(
        kind, {fmt::format("table {}.{} does not exist", queue.schema, queue.preset.table)},
        fmt::format("{}; or, if the queue is gone, run {}", renamed,
                    printed_command("detach", kind)));
  }
  if (auto policy = find_forced_policy(reader.connection(), queue)) return policy;
  if (!queue.settings.table) return std::nullopt;
  std::optional<Finding> stale = find_stale_options(reader, queue, *queue.settings.table);
  if (stale && stale->severity == Severity::fail) return stale;
  const std::optional<Finding> condition = find_broken_condition(reader, queue);
  return condition ? condition : stale;
}

}  // namespace ql3::cli::findings
