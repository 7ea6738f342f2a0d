// What ql3 cannot spare in a table of the application's own.
#pragma once

#include <string>

#include "cli/presets/queue.hpp"

namespace ql3::cli::presets {

// Lines for the setup's summary, or "". Throws StoreError.
std::string table_deploy_notes(const ConnectionOptions& database, const Queue& queue,
                               const TableOptions& options);

}  // namespace ql3::cli::presets
