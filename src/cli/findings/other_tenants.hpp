// Tables that look like one that is set up with --table, in other schemas. Only the user can tell
// a new tenant's table from a backup, so they are warnings.
#pragma once

#include <vector>

#include "cli/findings/finding.hpp"
#include "cli/oncall/inspect/reader.hpp"

namespace ql3::cli::findings {

// Those that have a running row, or cannot be read. Throws StoreError.
std::vector<Finding> examine_other_tenants(inspect::QueueReader& reader, bool skips_other_owners);

}  // namespace ql3::cli::findings
