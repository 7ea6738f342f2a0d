// What shutdowns of workers have cost a queue; see queues/common/deaths.sql.
#pragma once

#include <vector>

#include "cli/findings/finding.hpp"
#include "cli/inspect/reader.hpp"

namespace ql3::cli::findings {

// Suggests --spare-deploys if it would have saved a job. Throws StoreError.
std::vector<Finding> examine_deploys(inspect::QueueReader& reader, const presets::Queue& queue);

}  // namespace ql3::cli::findings
