// The schema tools that would fail on ql3's objects, or drop them.
#pragma once

#include <vector>

#include "cli/presets/queue.hpp"

namespace ql3::cli::watch {

// Logs the setting of each tool whose migration table is in the database. Throws StoreError.
void advise_on_schema_tools(Connection& connection, const std::vector<presets::Queue>& queues);

}  // namespace ql3::cli::watch
