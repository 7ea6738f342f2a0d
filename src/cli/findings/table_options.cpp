#include "cli/findings/table_options.hpp"

#include <algorithm>
#include <map>
#include <string>
#include <utility>

#include <fmt/ranges.h>

#include "cli/base/database_in_use.hpp"
#include "cli/findings/setup.hpp"
#include "cli/presets/quoting.hpp"
#include "cli/presets/table/trial.hpp"
#include "cli/presets/table/sql_text.hpp"
#include "cli/base/remedy.hpp"

namespace ql3::cli::findings {

namespace {

// A migration may have locked one of the application's tables. Whether a policy hides jobs is
// another check.
constexpr const char* option_trial_settings =
    "SET LOCAL lock_timeout = '100ms'; SET LOCAL row_security = on;\n";

// Whether the error tells nothing about the option.
bool is_passing_error(const StoreError& error) {
  return error.retryable() || error.code() == StoreCode::locked ||
         error.code() == StoreCode::cancelled;
}

class OptionExamination {
 public:
  OptionExamination(inspect::QueueReader& reader, const presets::Queue& queue,
                    const presets::TableOptions& options)
      : reader_(reader),
        queue_(queue),
        options_(options),
        plans_(presets::option_trials(options)) {}

  std::vector<Finding> run() {
    const std::vector<presets::ValueTrial> values = presets::value_trials(options_);
    std::string all;
    for (const presets::ValueTrial& trial : values) all += trial.script;
    for (const presets::OptionTrial& trial : plans_) all += script_of(trial);
    if (!error_of(all)) return {};

    reader_.try_script(queue_, "");  // If this fails, no option is at fault.
    for (const presets::OptionTrial& trial : plans_) examine_plan(trial);
    for (const presets::ValueTrial& trial : values) examine_value(trial, values);
    // One command corrects all of them, because a migration often renames several values.
    for (Finding& each : found_) each.fix += correction();
    if (!unchecked_.empty()) {
      found_.push_back(warning("statement_unchecked",
                               "the table's options were not all checked: " + unchecked_,
                               "run ql3 doctor on the primary when their tables are not locked"));
    }
    for (Finding& each : found_) each.kind = queue_.settings.kind;
    return std::move(found_);
  }

  std::optional<Finding> find_broken_condition() {
    const std::optional<StoreError> error = error_of(script_of(plans_.at(0)));
    if (!error || is_passing_error(*error) || error->code() == StoreCode::denied)
      return std::nullopt;
    run();
    return damage_finding(queue_.settings.kind,
                          {"--running no longer works: " + error->server().message}, correction());
  }

 private:
  std::string script_of(const presets::OptionTrial& trial) const {
    // The transition adds the owner's schemas for its UPDATE.
    const bool writes = trial.value == &presets::TableOptions::requeue ||
                        trial.value == &presets::TableOptions::fail;
    const bool has_path = writes && queue_.has_known_objects();
    return presets::trial_block((has_path ? "PERFORM @home@.@prefix@_enter_owner_path(); " : "") +
                                trial.statement);
  }

  std::optional<StoreError> error_of(const std::string& script) {
    try {
      reader_.try_script(queue_, option_trial_settings + script);
      return std::nullopt;
    } catch (const StoreError& error) {
      if (error.sqlstate().empty()) throw;
      return error;
    }
  }

  std::optional<StoreError> fault_of(const std::string& script) {
    std::optional<StoreError> error = error_of(script);
    if (!error || !is_passing_error(*error)) return error;
    unchecked_ = error->server().message;
    return std::nullopt;
  }

  void examine_plan(const presets::OptionTrial& trial) {
    const std::optional<StoreError> error = fault_of(script_of(trial));
    if (!error) return;
    faulty_.emplace_back(trial.option);
    const std::string& cause = error->server().message;
    const char* const other_fix =
        error->code() == StoreCode::denied ? "grant the job table's owner that privilege, or " : "";
    if (trial.is_for_recovery) {
      found_.push_back(
          failure("option_broken",
                  fmt::format("{} would keep a dead worker's job marked as running: {}",
                              trial.option, cause),
                  other_fix));
    } else if (error->sqlstate() != "42703") {  // find_repair_obstacle() reports a lost column
      found_.push_back(warning(
          "option_broken", fmt::format("{} no longer works: {}", trial.option, cause), other_fix));
    }
  }

  void examine_value(const presets::ValueTrial& trial,
                     const std::vector<presets::ValueTrial>& all) {
    const std::optional<StoreError> error = fault_of(trial.script);
    if (!error || !error->sqlstate().starts_with("23")) return;
    faulty_.emplace_back(trial.option);
    const bool is_certain = std::string_view(trial.option) == "--running"
                                ? excludes_last_running_value(trial, all)
                                : error->sqlstate() != presets::correctable_value_state;
    found_.push_back((is_certain ? failure : warning)(excluded_value_check, trial.describe(*error),
                                                      "change the constraint, or "));
  }

  // A condition may still list a status that the application has retired.
  bool excludes_last_running_value(const presets::ValueTrial& trial,
                                   const std::vector<presets::ValueTrial>& all) {
    const auto is_alternative = [&](const presets::ValueTrial& each) {
      return std::string_view(each.option) == trial.option &&
             each.value.column == trial.value.column;
    };
    const std::vector<presets::SqlToken> tokens =
        presets::split_sql(trial.option, options_.running);
    for (std::size_t at = 0; at + 1 < tokens.size(); ++at) {
      if (tokens[at].is("or") || (tokens[at].is("not") && !tokens[at + 1].is("null"))) return false;
    }
    return ++excluded_running_[trial.value.column] == std::ranges::count_if(all, is_alternative);
  }

  std::string correction() const {
    std::vector<std::string> words;
    for (const presets::OptionTrial& trial : plans_) {
      if (std::ranges::count(faulty_, trial.option) == 0) continue;
      words.insert(words.end(), {trial.option, sql_for_shell(options_.*trial.value)});
    }
    return "correct this command, and run it: " +
           setup_command(queue_.settings.kind, fmt::to_string(fmt::join(words, " ")));
  }

  inspect::QueueReader& reader_;
  const presets::Queue& queue_;
  const presets::TableOptions& options_;
  const std::vector<presets::OptionTrial> plans_;
  std::vector<Finding> found_;
  std::vector<std::string> faulty_;              // options
  std::map<std::string, int> excluded_running_;  // values, by column
  std::string unchecked_;                        // the cause
};

}  // namespace

std::vector<Finding> examine_table_options(inspect::QueueReader& reader,
                                           const presets::Queue& queue) {
  if (!queue.settings.table || queue.owner.empty()) return {};
  return OptionExamination(reader, queue, queue.settings.table->options).run();
}

std::optional<Finding> find_broken_condition(inspect::QueueReader& reader,
                                             const presets::Queue& queue) {
  if (!queue.settings.table) return std::nullopt;
  return OptionExamination(reader, queue, queue.settings.table->options).find_broken_condition();
}

}  // namespace ql3::cli::findings
