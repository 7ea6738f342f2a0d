// Tries the options of a job table on the server before anything is installed.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "cli/presets/script.hpp"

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

}  // namespace ql3::cli::presets
