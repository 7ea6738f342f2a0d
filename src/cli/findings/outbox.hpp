// Events for --on-recovery that have not reached their receiver; see queues/common/outbox.sql.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "cli/findings/finding.hpp"
#include "cli/oncall/inspect/reader.hpp"

namespace ql3::cli::findings {

// Those that have waited for five minutes.
struct LateEvents {
  std::int64_t count = 0;
  std::string job;    // of the oldest one
  std::string error;  // of the oldest one that has one
};

// Throws StoreError.
LateEvents read_late_events(inspect::QueueReader& reader, const presets::Queue& queue);

std::vector<Finding> examine_outbox(const std::string& kind, const LateEvents& late);

}  // namespace ql3::cli::findings
