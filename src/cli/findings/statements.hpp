// Finds a stored option that would block the next recovery.
#pragma once

#include <string>
#include <vector>

#include "cli/findings/finding.hpp"
#include "cli/oncall/inspect/reader.hpp"

namespace ql3::cli::findings {

// Plans --then, --then-failed and a table's options with a wrapper's search path, and runs none.
// Throws StoreError.
std::vector<Finding> examine_statements(inspect::QueueReader& reader, const presets::Queue& queue);

// For the end of a setup: logs those findings, and returns whether none is a failure.
bool check_statements(inspect::QueueReader& reader, const presets::Queue& queue);
// The same for these kinds, or for all if there is none. Throws StoreError.
bool check_statements(const ConnectionOptions& database, const std::vector<std::string>& kinds);

}  // namespace ql3::cli::findings
