#include "cli/presets/table/trial.hpp"

#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "cli/log.hpp"
#include "cli/presets/quoting.hpp"
#include "cli/presets/table/mistakes.hpp"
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

// A migration may have locked one of the application's tables.
constexpr std::string_view trial_unless_locked =
    "SET LOCAL lock_timeout = '100ms'; BEGIN {} EXCEPTION WHEN lock_not_available THEN NULL; END;";

// Raises an error of class 23 if a constraint on the column {0} alone excludes the value {1}.
constexpr std::string_view constraint_trial = R"(DO $$
DECLARE
  rule record;
  is_allowed boolean;
BEGIN
  FOR rule IN
    SELECT attname, format_type(atttypid, NULL) AS type, c.*
      FROM pg_attribute,
           LATERAL (SELECT 'NOT NULL', CASE WHEN attnotnull THEN format('%I IS NOT NULL', attname)
                                            ELSE 'true' END
                    UNION ALL
                    SELECT conname::text, pg_get_expr(conbin, conrelid) FROM pg_constraint
                     WHERE conrelid = attrelid AND contype = 'c' AND conkey = ARRAY[attnum])
             AS c (name, condition)
     WHERE attrelid = '@table@'::regclass AND attname = {0}
  LOOP
    EXECUTE format('SELECT %s FROM (SELECT (%s)::%s OFFSET 0) AS j (%I) WHERE num_nulls(%4$I) < 2',
                   rule.condition, {1}, rule.type, rule.attname) INTO is_allowed;
    IF NOT is_allowed THEN
      RAISE check_violation USING MESSAGE = format('constraint %s excludes it', rule.name);
    END IF;
  END LOOP;
END $$;
)";

// Whether the statement is at fault, rather than the connection or the caller's privileges.
bool is_statement_fault(const StoreError& error) {
  const std::string& state = error.sqlstate();
  return state != "42501" && (state.starts_with("42") || state.starts_with("22") ||
                              state == "0A000" || state == "3F000");
}

// For "column does not exist": the column with capitals that the statement failed to quote.
std::string unquoted_column(Connection& connection, const Queue& queue,
                            const std::string& message) {
  const Parameter parameters[] = {queue.table_oid, message};
  const Result found = connection.query(
      "SELECT pg_catalog.lower(attname::text COLLATE \"C\") AS folded, attname"
      "  FROM pg_catalog.pg_attribute WHERE attrelid = $1::oid AND attname::text ~ '[A-Z]'"
      "   AND pg_catalog.strpos($2::text, pg_catalog.lower(attname::text COLLATE \"C\")) > 0"
      " ORDER BY pg_catalog.length(attname::text) DESC",
      parameters, trial_limit);
  if (found.rows() == 0) return {};
  return missing_quotes(std::string(found.text(0, 0)), {std::string(found.text(0, 1))});
}

// Released versions accepted such options, so they are not rejected.
void warn_of_excluded_values(Connection& connection, const Queue& queue, RunAs run_as,
                             std::string_view option, const std::string& text) {
  for (const ColumnValue& value : column_values(option, text)) {
    const std::string trial =
        fmt::format(constraint_trial, sql_literal(value.column), sql_literal(value.sql));
    try {
      connection.run(trial_script(queue, run_as, trial), trial_limit);
    } catch (const StoreError& error) {
      if (error.sqlstate().starts_with("23")) {
        log::warn("{}: no row can have {} = {}: {}", option, double_quoted(value.column), value.sql,
                  error.server().message);
      } else if (!is_statement_fault(error)) {
        throw;
      }
    }
  }
}

std::string planning_of(std::string_view statement) {
  return fmt::format("FOR ql3_line IN EXPLAIN {} LOOP END LOOP;", statement);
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
      const std::string cause =
          error.sqlstate() == "42703" ? unquoted_column(connection, queue, server.message) : "";
      if (!cause.empty()) throw OptionError(option, cause);
      throw OptionError(option, server.message + (server.hint.empty() ? "" : ". " + server.hint));
    }
  };
  // If this fails, so would every option, and none of them is at fault.
  connection.run(trial_script(queue, run_as, "SELECT;\n"), trial_limit);
  attempt("--running", options.running, planning_of("SELECT FROM @table@ WHERE @running:@"));
  attempt("--worker", options.worker, planning_of("SELECT @worker_name@ FROM @table@ AS j"));
  attempt("--started", options.started,
          "PERFORM now() AT TIME ZONE coalesce(@start_zone@, 'UTC');");
  attempt("--requeue", options.requeue, planning_of("UPDATE @table@ SET @requeue@ WHERE true"));
  attempt("--fail", options.fail, planning_of("UPDATE @table@ SET @fail@ WHERE true"));
  attempt("--fail-when", options.fail_when, planning_of("SELECT FROM @table@ WHERE (@fail_when@)"));
  attempt("--type", options.type, planning_of("SELECT FROM @table@ WHERE (@type@)::text = ''"));
  attempt("--pid", options.pid, planning_of("SELECT (@pid@)::pg_catalog.int4 FROM @table@"));
  attempt("--waiting", options.waiting, planning_of("SELECT FROM @table@ WHERE (@waiting@)"));
  attempt("--due", options.due, planning_of("SELECT FROM @table@ WHERE (@due@) <= now()"));
  attempt("--queue-column", options.queue, planning_of("SELECT @queue:job@ FROM @table@ AS job"));
  for (const std::string& option : queue.new_statements) {
    const bool is_then = option == "--then";
    attempt(option, is_then ? options.then : queue.settings.then_failed,
            fmt::format(trial_unless_locked, is_then ? "@then_trial@" : "@then_failed_trial@"));
  }

  warn_of_excluded_values(connection, queue, run_as, "--running", options.running);
  warn_of_excluded_values(connection, queue, run_as, "--requeue", options.requeue);
  warn_of_excluded_values(connection, queue, run_as, "--fail", options.fail);
  for (const std::string& note : idle_options(queue.settings, options)) log::warn("{}", note);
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
        std::pair("--worker", options.worker), std::pair("--started", options.started),
        std::pair("--fail", options.fail), std::pair("--fail-when", options.fail_when),
        std::pair("--then", options.then), std::pair("--then-failed", queue.settings.then_failed),
        std::pair("--ignore-columns", options.ignore_columns),
        std::pair("--waiting", options.waiting), std::pair("--due", options.due),
        std::pair("--pid", options.pid), std::pair("--queue-column", options.queue)}) {
    if (!value.empty()) text += fmt::format("  {} {}\n", option, value);
  }
  if (const Milliseconds wait = result_wait_of(queue); wait.count() != 0) {
    text +=
        fmt::format("  --result-wait {}s\n", std::chrono::ceil<std::chrono::seconds>(wait).count());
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
