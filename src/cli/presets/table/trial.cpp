#include "cli/presets/table/trial.hpp"

#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "cli/presets/table/sql_text.hpp"
#include "client/store_error.hpp"

namespace ql3::cli::presets {

namespace {

constexpr auto trial_limit = std::chrono::seconds(60);

// Has the variables of the transition.
constexpr std::string_view trial_block = R"(DO $$
#variable_conflict use_column
DECLARE
  ql3_deaths integer;
  ql3_line text;
  job @table@;
BEGIN
  SET LOCAL search_path = @search_path@;
  {}
END $$;
)";

std::string planning_of(std::string_view statement) {
  return fmt::format("FOR ql3_line IN EXPLAIN {} LOOP END LOOP;", statement);
}

// Whether the statement is at fault, rather than the connection or the caller's privileges.
bool is_statement_fault(const StoreError& error) {
  const std::string& state = error.sqlstate();
  return state != "42501" && (state.starts_with("42") || state.starts_with("22") ||
                              state == "0A000" || state == "3F000");
}

}  // namespace

std::string evaluate_as_owner(const ConnectionOptions& database, const Queue& queue, RunAs run_as,
                              std::string_view expression) {
  // ql3_run_as_owner() returns nothing, so the value travels as a warning.
  constexpr std::string_view result_state = "01Q03";
  std::string result;
  ConnectionOptions options = database;
  options.on_notice = [&](std::string_view state, std::string_view message) {
    if (state == result_state) result = message;
  };
  const std::string body =
      fmt::format("DO $$ BEGIN RAISE WARNING USING ERRCODE = '{}', MESSAGE = ({})::text; END $$;\n",
                  result_state, expression);
  Connection(options).run(trial_script(queue, run_as, body), trial_limit);
  return result;
}

void try_table_options(const ConnectionOptions& database, const Queue& queue, RunAs run_as) {
  if (!queue.settings.table) return;
  const TableOptions& options = queue.settings.table->options;
  Connection connection(database);
  const auto attempt = [&](std::string_view option, const std::string& value,
                           const std::string& statement) {
    if (value.empty()) return;
    try {
      connection.run(trial_script(queue, run_as, fmt::format(trial_block, statement)), trial_limit);
    } catch (const StoreError& error) {
      if (!is_statement_fault(error)) throw;
      const ServerText& server = error.server();
      throw OptionError(option, server.message + (server.hint.empty() ? "" : ". " + server.hint));
    }
  };
  // If this fails, so would every option, and none of them is at fault.
  connection.run(trial_script(queue, run_as, "SELECT;\n"), trial_limit);
  attempt("--running", options.running, planning_of("SELECT FROM @table@ WHERE @running:@"));
  attempt("--requeue", options.requeue, planning_of("UPDATE @table@ SET @requeue@ WHERE true"));
  attempt("--fail", options.fail, planning_of("UPDATE @table@ SET @fail@ WHERE true"));
  attempt("--fail-when", options.fail_when, planning_of("SELECT FROM @table@ WHERE (@fail_when@)"));
  attempt("--type", options.type, planning_of("SELECT FROM @table@ WHERE (@type@)::text = ''"));
  const std::vector<SqlToken> then = split_sql("--then", options.then);
  const bool has_plan = !then.empty() && !then.front().is("notify");
  attempt("--then", options.then,
          has_plan ? planning_of("@then@") : "IF false THEN @then_statement@ END IF;");
}

std::string describe_table_options(const ConnectionOptions& database, const Queue& queue,
                                   const JobTable& table, RunAs run_as) {
  const TableOptions& options = table.options;
  std::vector<std::string> key;
  key.reserve(table.key.size());
  for (const TableColumn& column : table.key) key.push_back(column.name);
  std::string text = fmt::format("Table {}.{}, with the key ({}), as kind {}:\n", queue.schema,
                                 queue.preset.table, fmt::join(key, ", "), queue.settings.kind);
  for (const auto& [option, value] :
       {std::pair("--running", options.running), std::pair("--requeue", options.requeue),
        std::pair("--fail", options.fail), std::pair("--fail-when", options.fail_when),
        std::pair("--then", options.then), std::pair("--ignore-columns", options.ignore_columns)}) {
    if (!value.empty()) text += fmt::format("  {} {}\n", option, value);
  }
  if (options.inserter_runs) text += "  --inserter-runs\n";
  try {
    const std::string count = evaluate_as_owner(
        database, queue, run_as, "SELECT count(*) FROM @table@ AS j WHERE @running:j@");
    text +=
        fmt::format("{} {} --running now.\n", count, count == "1" ? "row matches" : "rows match");
  } catch (const StoreError& error) {
    if (error.code() != StoreCode::cancelled) throw;
    text += "Counting the rows that match --running took too long.\n";
  }
  return text;
}

}  // namespace ql3::cli::presets
