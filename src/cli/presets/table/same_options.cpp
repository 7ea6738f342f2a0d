#include "cli/presets/table/same_options.hpp"

#include <utility>
#include <vector>

#include <fmt/ranges.h>

#include "cli/base/database_in_use.hpp"
#include "cli/presets/quoting.hpp"
#include "cli/presets/table/request.hpp"
#include "cli/presets/table/sql_text.hpp"

namespace ql3::cli::presets {

namespace {

constexpr const char* counterpart_query = R"(
SELECT pg_catalog.quote_ident(n.nspname::text) FROM pg_catalog.pg_namespace AS n
 WHERE n.nspname = $1::name AND EXISTS (
   SELECT FROM pg_catalog.pg_class WHERE relname = $2::name AND relnamespace = n.oid
   UNION ALL SELECT FROM pg_catalog.pg_proc WHERE proname = $2::name AND pronamespace = n.oid
   UNION ALL SELECT FROM pg_catalog.pg_type WHERE typname = $2::name AND typnamespace = n.oid))";

constexpr const char* spelled_table_query = "SELECT pg_catalog.format('%I.%I', $1::text, $2::text)";

constexpr auto same_options_limit = std::chrono::seconds(30);

constexpr std::pair<const char*, std::string TableOptions::*> sql_options[] = {
    {"--running", &TableOptions::running},    {"--requeue", &TableOptions::requeue},
    {"--fail", &TableOptions::fail},          {"--fail-when", &TableOptions::fail_when},
    {"--worker", &TableOptions::worker},      {"--started", &TableOptions::started},
    {"--type", &TableOptions::type},          {"--pid", &TableOptions::pid},
    {"--waiting", &TableOptions::waiting},    {"--due", &TableOptions::due},
    {"--queue-column", &TableOptions::queue}, {"--ignore-columns", &TableOptions::ignore_columns},
    {"--then", &TableOptions::then}};

// The --then of one tenant must not change the rows of another.
std::string moved_to_schema(Connection& connection, const char* option, const std::string& text,
                            const std::string& from, const std::string& to) {
  std::vector<SqlToken> tokens = split_sql(option, text);
  bool has_moved = false;
  for (std::size_t at = 0; at + 2 < tokens.size(); ++at) {
    if (!tokens[at].is_name() || tokens[at].value != from || !tokens[at + 1].is(".")) continue;
    const Parameter parameters[] = {to, tokens[at + 2].value};
    const Result schema = connection.query(counterpart_query, parameters, same_options_limit);
    if (schema.rows() == 0) continue;
    tokens[at].sql = schema.text(0, 0);
    has_moved = true;
  }
  return has_moved ? join_sql(tokens) : text;
}

// Leaves out the outbox, which ql3 watch --on-recovery adds.
void add_setting_words(const Queue& queue, std::vector<std::string>& words) {
  const Settings& settings = queue.settings;
  const auto add = [&](bool is_set, const std::string& text) {
    if (is_set) words.push_back(text);
  };
  const auto time = [](Milliseconds length) {
    return length.count() == 0 ? "off" : to_text(length);
  };
  add(settings.max_deaths && settings.max_deaths != queue.preset.default_max_deaths &&
          !has_former_death_limit(queue),
      fmt::format("--max-deaths {}", settings.max_deaths.value_or(0)));
  add(settings.fail_on_death, "--on-death fail");
  add(settings.max_runtime.count() != 0, "--max-runtime " + time(settings.max_runtime));
  add(settings.restart_stalled.count() != 0, "--restart-stalled " + time(settings.restart_stalled));
  add(settings.last_attempt_delay != default_last_attempt_delay,
      "--last-attempt-delay " + time(settings.last_attempt_delay));
  add(settings.result_wait && queue.preset.form == Form::column,
      "--result-wait " + time(settings.result_wait.value_or(Milliseconds(0))));
  add(settings.spare_deploys == false, "--no-spare-deploys");
  add(!settings.has_fence, "--no-fence");
  add(!settings.own_schema, "--objects queue-schema");
}

}  // namespace

SameOptions same_options(Connection& connection, const Queue& original, const TableName& table) {
  const TableOptions options = original.settings.table.value_or(JobTable()).options;
  const TableOptions declared =
      declared_options(original.preset, {{}, original.schema, original.preset.table, {}});
  const auto moved = [&](const char* option, const std::string& text) {
    return moved_to_schema(connection, option, text, original.schema, table.schema);
  };
  const Parameter name[] = {table.schema, table.name};
  const Result spelled = connection.query(spelled_table_query, name, same_options_limit);
  std::vector<std::string> words = {"--table", sql_for_shell(std::string(spelled.text(0, 0)))};
  if (original.preset.name != custom_table_preset)
    words.push_back("--preset " + original.preset.name);
  for (const auto& [option, field] : sql_options) {
    if (options.*field != declared.*field)
      words.insert(words.end(), {option, sql_for_shell(moved(option, options.*field))});
  }
  if (const std::string& statement = original.settings.then_failed; !statement.empty())
    words.insert(words.end(), {"--then-failed", sql_for_shell(moved("--then-failed", statement))});
  if (options.inserter_runs != declared.inserter_runs)
    words.emplace_back(options.inserter_runs ? "--inserter-runs" : "--no-inserter-runs");
  add_setting_words(original, words);
  return {moved("--running", options.running), fmt::to_string(fmt::join(words, " "))};
}

}  // namespace ql3::cli::presets
