// A wrapper registers with every queue of its database, also with those that its worker never uses.
#pragma once

#include <span>
#include <vector>

#include "cli/findings/served_queues.hpp"

namespace ql3::cli::findings {

// One warning for each worker that was the last one of its queues.
std::vector<Finding> examine_deserted_queues(std::span<const SupervisedFleet> queues);

// Adds a failure for each live wrapper whose worker has taken jobs from a queue that it has not
// registered with, and removes the finding that calls it protected there.
void report_missed_queues(std::span<const SupervisedFleet> queues, std::vector<Finding>& findings);

// A warning if wrappers cost the server much for queues that --schema would leave out.
std::vector<Finding> examine_unused_queues(std::span<const SupervisedFleet> queues,
                                           const ServedQueues& served);

}  // namespace ql3::cli::findings
