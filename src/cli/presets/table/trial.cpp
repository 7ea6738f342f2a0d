#include "cli/presets/table/trial.hpp"

#include <algorithm>
#include <optional>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "cli/base/database_in_use.hpp"
#include "cli/base/log.hpp"
#include "cli/presets/quoting.hpp"
#include "cli/presets/table/mistakes.hpp"
#include "cli/presets/table/sql_text.hpp"
#include "client/store_error.hpp"

namespace ql3::cli::presets {

namespace {

// The names only choose a note, so a wrong guess does no harm.
constexpr const char* attempt_columns_query = R"(
SELECT attname, pg_catalog.quote_ident(attname), attname::text ~* 'max|limit' AS is_limit
  FROM pg_catalog.pg_attribute JOIN pg_catalog.pg_type AS t ON t.oid = atttypid
 WHERE attrelid = $1::oid AND attnum > 0 AND typcategory = 'N'
   AND attname::text ~* 'attempt|(re|^|_|max)(try|tries)'
   AND attname::text !~* 'left|remaining|delay|backoff|after|interval|timeout|sec|_(ms|at|id|by)$'
 ORDER BY attnum)";

struct AttemptColumns {
  std::string counter;  // both are quoted for SQL
  std::string limit;
  bool is_set_by_requeue = false;
};

AttemptColumns find_attempt_columns(const ConnectionOptions& database, const Queue& queue,
                                    const TableOptions& options) {
  const Parameter parameters[] = {queue.table_oid};
  const Result rows =
      Connection(database).query(attempt_columns_query, parameters, std::chrono::seconds(30));
  const auto assigned = assigned_columns(split_sql("--requeue", options.requeue));
  AttemptColumns found;
  for (int row = 0; row < rows.rows(); ++row) {
    std::string& column = rows.boolean(row, 2) ? found.limit : found.counter;
    if (column.empty()) column = rows.text(row, 1);
    if (std::ranges::count(assigned, rows.text(row, 0)) > 0) found.is_set_by_requeue = true;
  }
  return found;
}

// The limit is raised rather than the count lowered, because a worker may use the count as a fence.
std::string sparing_note(const AttemptColumns& columns, const Settings& settings,
                         const TableOptions& options) {
  std::string text = fmt::format(
      "If a worker increases {} when it takes a job, a deploy uses up an attempt, and ql3 cannot\n"
      "give it back.",
      columns.counter);
  if (columns.limit.empty()) return text + " Permit enough attempts for that.\n";
  // Each requeue then leaves an attempt, so only a job that must not run twice has a last one.
  // Another condition of the user's may protect more than that.
  const bool is_plain =
      options.fail_when.empty() ||
      options.fail_when == fmt::format("{} >= {}", columns.counter, columns.limit);
  const std::string is_last = is_plain ? columns.limit + " = 1" : options.fail_when;
  return text +
         fmt::format(
             " These options raise the job's limit at each requeue. That spares crashes too,\n"
             "so only --max-deaths then ends a crash loop:\n"
             "  --requeue {} --fail {} --fail-when {} --max-deaths {}\n",
             sql_for_shell(fmt::format("{0}, {1} = {1} + 1", options.requeue, columns.limit)),
             sql_for_shell(options.fail.empty() ? std::string(edit_marker) : options.fail),
             sql_for_shell(is_last), settings.max_deaths.value_or(5));
}

// What ql3 cannot spare in a table of the application's own.
// Lines for the setup's summary, or "". Throws StoreError.
std::string table_deploy_notes(const ConnectionOptions& database, const Queue& queue,
                               const TableOptions& options) {
  if (queue.preset.name != custom_table_preset) return {};
  std::string text;
  if (options.inserter_runs) {
    text =
        "ql3 counts deaths for each row. If each attempt inserts a new row, the application must "
        "limit\nthe attempts itself, or a job that kills its worker runs again without end.\n";
  }
  if (options.requeue.empty() || queue.settings.fail_on_death) return text;
  const AttemptColumns columns = find_attempt_columns(database, queue, options);
  if (columns.counter.empty() || columns.is_set_by_requeue) return text;
  return text + sparing_note(columns, queue.settings, options);
}

constexpr auto trial_limit = std::chrono::seconds(60);

// A migration may have locked one of the application's tables.
constexpr std::string_view trial_unless_locked =
    "SET LOCAL lock_timeout = '100ms'; BEGIN {} EXCEPTION WHEN lock_not_available THEN NULL; END;";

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

constexpr std::string_view transition_block = R"(DO $$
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

constexpr std::string_view value_trial_script =
#include "cli/presets/sql/value_trial.sql.inc"
    ;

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
      connection.run(trial_script(queue, run_as, trial_block(statement)), trial_limit);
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
  for (const OptionTrial& trial : option_trials(options)) {
    // One that a migration has broken must not prevent an upgrade, and is reported afterwards. But
    // the installation itself reads the running jobs.
    const bool is_stored = queue.stored_options.*trial.value == options.*trial.value;
    const bool is_needed = trial.value == &TableOptions::running ||
                           trial.value == &TableOptions::worker ||
                           trial.value == &TableOptions::started;
    if (!is_stored || is_needed) attempt(trial.option, options.*trial.value, trial.statement);
  }
  for (const std::string& option : queue.new_statements) {
    const bool is_then = option == "--then";
    attempt(option, is_then ? options.then : queue.settings.then_failed,
            fmt::format(trial_unless_locked, is_then ? "@then_trial@" : "@then_failed_trial@"));
  }

  for (const std::string& note : idle_options(queue.settings, options)) log::warn("{}", note);
}

void warn_of_excluded_values(const ConnectionOptions& database, const Queue& queue,
                             const TableOptions& options, RunAs run_as) {
  Connection connection(database);
  for (const ValueTrial& trial : value_trials(options)) {
    try {
      connection.run(trial_script(queue, run_as, trial.script), trial_limit);
    } catch (const StoreError& error) {
      if (error.sqlstate().empty()) throw;
      if (error.sqlstate().starts_with("23")) log::warn("{}", trial.describe(error));
    }
  }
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
  if (!options.fail_when.empty() && !options.requeue.empty() && !queue.settings.fail_on_death) {
    text +=
        "--fail-when gets no spread, so a job that kills its worker can fail the jobs of its batch "
        "that\n"
        "never started. To avoid that, set --max-deaths to the number of attempts that a job "
        "has.\n";
  }
  text += table_deploy_notes(database, queue, options);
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

std::vector<OptionTrial> option_trials(const TableOptions& options) {
  using Options = TableOptions;
  std::vector<OptionTrial> trials = {
      {"--running", &Options::running, planning_of("SELECT FROM @table@ WHERE @running:@"), true},
      {"--worker", &Options::worker, planning_of("SELECT @worker_name@ FROM @table@ AS j"), true},
      {"--started", &Options::started, "PERFORM now() AT TIME ZONE coalesce(@start_zone@, 'UTC');",
       true},
      {"--requeue", &Options::requeue, planning_of("UPDATE @table@ SET @requeue@ WHERE true"),
       true},
      {"--fail", &Options::fail, planning_of("UPDATE @table@ SET @fail@ WHERE true"), true},
      {"--fail-when", &Options::fail_when, planning_of("SELECT FROM @table@ WHERE (@fail_when@)"),
       true},
      {"--type", &Options::type, planning_of("SELECT FROM @table@ WHERE (@type@)::text = ''")},
      {"--pid", &Options::pid, planning_of("SELECT (@pid@)::pg_catalog.int4 FROM @table@")},
      {"--waiting", &Options::waiting, planning_of("SELECT FROM @table@ WHERE (@waiting@)")},
      {"--due", &Options::due, planning_of("SELECT FROM @table@ WHERE (@due@) <= now()")},
      {"--queue-column", &Options::queue, planning_of("SELECT @queue:job@ FROM @table@ AS job")}};
  std::erase_if(trials, [&](const OptionTrial& each) { return (options.*each.value).empty(); });
  return trials;
}

std::string trial_block(std::string_view statements) {
  return fmt::format(transition_block, statements);
}

std::string ValueTrial::describe(const StoreError& error) const {
  return fmt::format("{}: no row can have {} = {}: {}", option, double_quoted(value.column),
                     value.sql, error.server().message);
}

std::vector<ValueTrial> value_trials(const TableOptions& options) {
  std::vector<ValueTrial> trials;
  const auto add = [&](const char* option, const std::vector<ColumnValue>& values) {
    for (const ColumnValue& value : values) {
      trials.push_back({option, value,
                        fmt::format(value_trial_script, sql_literal(value.column),
                                    sql_literal(value.sql), correctable_value_state)});
    }
  };
  add("--running", compared_values("--running", options.running));
  add("--requeue", assigned_values("--requeue", options.requeue));
  add("--fail", assigned_values("--fail", options.fail));
  return trials;
}

}  // namespace ql3::cli::presets
