// What deploys and stalled workers have cost a queue; see deaths.sql and stalls.sql in
// queues/common.
#pragma once

#include <vector>

#include "cli/findings/finding.hpp"
#include "cli/inspect/waiting.hpp"

namespace ql3::cli::findings {

// Suggests --spare-deploys if it would have saved a job. Throws StoreError.
std::vector<Finding> examine_deploys(inspect::QueueReader& reader, const presets::Queue& queue);

// Reports what --restart-stalled has done, or suggests it. Throws StoreError.
std::vector<Finding> examine_restarts(inspect::QueueReader& reader, const presets::Queue& queue,
                                      const inspect::Waiting& waiting);

}  // namespace ql3::cli::findings
