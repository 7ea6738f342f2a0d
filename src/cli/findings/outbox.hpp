// Events for --on-recovery that have not reached their receiver; see queues/common/outbox.sql.
#pragma once

#include "cli/findings/finding.hpp"
#include "cli/oncall/inspect/reader.hpp"

namespace ql3::cli::findings {

// Those that have waited for five minutes. Throws StoreError.
std::vector<Finding> examine_outbox(inspect::QueueReader& reader, const presets::Queue& queue);

}  // namespace ql3::cli::findings
