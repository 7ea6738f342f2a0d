#include "cli/presets/statements.hpp"

#include <algorithm>
#include <string_view>

#include <fmt/format.h>

#include "cli/presets/quoting.hpp"
#include "cli/presets/table/sql_text.hpp"

namespace ql3::cli::presets {

namespace {

const std::string& then_of(const Settings& settings) {
  return settings.table ? settings.table->options.then : settings.then;
}

// The statement as PL/pgSQL needs it.
std::string runnable_statement(std::string_view option, const std::string& text) {
  std::vector<SqlToken> tokens = split_sql(option, text);
  if (tokens.empty()) return {};
  SqlToken& verb = tokens.front();
  if (!verb.is("select") && !verb.is("notify") && !verb.is("insert") && !verb.is("update") &&
      !verb.is("delete")) {
    throw OptionError(option, "it must begin with SELECT, NOTIFY, INSERT, UPDATE or DELETE");
  }
  if (std::ranges::any_of(tokens, [](const SqlToken& each) { return each.is("returning"); })) {
    throw OptionError(option, "it cannot use RETURNING");
  }
  if (verb.is("select")) verb.sql = "PERFORM";
  return join_sql(tokens) + ";";
}

std::string statement_trial(std::string_view option, const std::string& text) {
  const std::vector<SqlToken> tokens = split_sql(option, text);
  if (tokens.empty() || tokens.front().is("notify")) {
    return fmt::format("IF false THEN {} END IF;", runnable_statement(option, text));
  }
  return fmt::format("FOR ql3_line IN EXPLAIN {} LOOP END LOOP;", join_sql(tokens));
}

// A preset's own statement, such as the notification of pgqueuer, is the default of --then. It also
// follows any other value.
std::string declared_statement(const Queue& queue) {
  if (!queue.preset.declared) return {};
  const std::string schema = sql_identifier(queue.schema);
  const std::string text = fill_script(
      queue.preset.declared->then,
      {{"table", schema + "." + sql_identifier(queue.preset.table)}, {"schema", schema}});
  return text == then_of(queue.settings) ? "" : runnable_statement("--then", text);
}

}  // namespace

std::vector<std::string> statement_options(const Settings& settings) {
  std::vector<std::string> options;
  if (!then_of(settings).empty()) options.emplace_back("--then");
  if (!settings.then_failed.empty()) options.emplace_back("--then-failed");
  return options;
}

ScriptValues statement_placeholders(const Queue& queue, const std::string& table,
                                    const std::string& functions) {
  const std::string& then = then_of(queue.settings);
  const std::string& then_failed = queue.settings.then_failed;
  return {{"then_statement", runnable_statement("--then", then) + declared_statement(queue)},
          {"then_trial", statement_trial("--then", then)},
          {"then_failed_statement", runnable_statement("--then-failed", then_failed)},
          {"then_failed_trial", statement_trial("--then-failed", then_failed)},
          {"then_variables", queue.settings.table
                                 ? fmt::format("job {}; ql3_deaths integer;", table)
                                 : fmt::format("job record := {}_job_row(NULL);", functions)},
          {"new_statements", sql_literal(array_parameter(queue.new_statements))}};
}

bool has_own_search_path(Connection& connection) {
  return connection
      .query(
          "SELECT source IN ('client', 'user', 'database user') FROM pg_catalog.pg_settings"
          " WHERE name = 'search_path'",
          {}, std::chrono::seconds(30))
      .boolean(0, 0);
}

}  // namespace ql3::cli::presets
