// Finds the stored options of a job table that a migration has broken, before a worker dies.
#pragma once

#include <optional>
#include <vector>

#include "cli/findings/finding.hpp"
#include "cli/oncall/inspect/reader.hpp"

namespace ql3::cli::findings {

// The check of a finding that fails ql3 doctor, but no setup.
inline constexpr const char* excluded_value_check = "value_excluded";

// Tries all options, and writes nothing. Throws StoreError.
std::vector<Finding> examine_table_options(inspect::QueueReader& reader,
                                           const presets::Queue& queue);

// If --running cannot be planned, no job can be read. Throws StoreError.
std::optional<Finding> find_broken_condition(inspect::QueueReader& reader,
                                             const presets::Queue& queue);

}  // namespace ql3::cli::findings
