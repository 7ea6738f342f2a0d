#include "cli/presets/table/option_trials.hpp"

#include <fmt/format.h>

#include "cli/presets/quoting.hpp"

namespace ql3::cli::presets {

namespace {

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
