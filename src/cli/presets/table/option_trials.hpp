// The scripts that try the options of a job table. They write nothing, and run as its owner.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "cli/presets/queue.hpp"
#include "cli/presets/table/mistakes.hpp"
#include "client/store_error.hpp"

namespace ql3::cli::presets {

struct OptionTrial {
  const char* option;
  std::string TableOptions::*value;
  std::string statement;  // in PL/pgSQL
  bool is_for_recovery = false;
};

// One for each option that is set, apart from --then and --then-failed.
std::vector<OptionTrial> option_trials(const TableOptions& options);

// Runs statements with the search path and the variables of the transition.
std::string trial_block(std::string_view statements);

struct ValueTrial {
  const char* option;
  ColumnValue value;
  std::string script;  // raises an error of class 23 if no row can have the value

  std::string describe(const StoreError& error) const;
};

// The SQLSTATE of that error if a trigger of the application may replace the value in time.
inline constexpr std::string_view correctable_value_state = "23Q01";

// One for each constant of --running, --requeue and --fail.
std::vector<ValueTrial> value_trials(const TableOptions& options);

}  // namespace ql3::cli::presets
