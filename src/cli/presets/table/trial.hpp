// Tries the options of a job table on the server before anything is installed.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cli/presets/queue.hpp"
#include "cli/presets/script.hpp"
#include "cli/presets/table/mistakes.hpp"
#include "client/store_error.hpp"

namespace ql3::cli::presets {

// Evaluates a text expression as the table's owner, in a transaction that is rolled back.
// Planning a query can run the owner's code, so a superuser must not read the table itself.
std::string evaluate_as_owner(const ConnectionOptions& database, const Queue& queue, RunAs run_as,
                              std::string_view expression);

// Plans each new option's statement, and runs none. Throws OptionError, and logs lesser mistakes.
void try_table_options(const ConnectionOptions& database, const Queue& queue, RunAs run_as);

// Released versions accepted such options, so they are not rejected.
void warn_of_excluded_values(const ConnectionOptions& database, const Queue& queue,
                             const TableOptions& options, RunAs run_as);

// The options in effect, and how many rows match --running.
std::string describe_table_options(const ConnectionOptions& database, const Queue& queue,
                                   const JobTable& table, RunAs run_as);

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
