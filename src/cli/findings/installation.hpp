// What endangers a queue although ql3's objects are intact. ql3 doctor and ql3 setup report it.
#pragma once

#include <vector>

#include "cli/findings/finding.hpp"
#include "cli/oncall/inspect/reader.hpp"

namespace ql3::cli::findings {

// All throw StoreError.

// Triggers that would fail a requeue, a missing index, and jobs whose take was not recorded.
std::vector<Finding> examine_job_table(inspect::QueueReader& reader, const presets::Queue& queue);

// Those, and the findings of statements.hpp.
std::vector<Finding> examine_installation(inspect::QueueReader& reader,
                                          const presets::Queue& queue);

// Whether another login can create objects beside ql3's, and so gain their owner's privileges.
// Also the grants that expose other tenants' jobs, and the schemas that have lost a queue's setup.
std::vector<Finding> examine_schemas(inspect::QueueReader& reader);

// The queues that were set up in the original of this copy, and whose options it lacks.
std::vector<Finding> examine_lost_options(inspect::QueueReader& reader);

}  // namespace ql3::cli::findings
