// What deploys and stalled workers have cost a queue; see deaths.sql and stalls.sql in
// queues/common.
#pragma once

#include <vector>

#include "cli/findings/finding.hpp"
#include "cli/oncall/inspect/waiting.hpp"

namespace ql3::cli::findings {

// The recent jobs that --spare-deploys would have saved. Throws StoreError.
std::int64_t read_sparable_jobs(inspect::QueueReader& reader, const presets::Queue& queue);

std::vector<Finding> examine_deploys(const std::string& kind, std::int64_t sparable_jobs);

// What --restart-stalled has done, or would do.
struct RestartFacts {
  std::vector<std::string> restarted_workers;
  std::vector<std::string> queues_restarted_in_vain;
  std::vector<std::string> restartable_queues;  // only without the option
};

// Throws StoreError.
RestartFacts read_restarts(inspect::QueueReader& reader, const presets::Queue& queue,
                           const inspect::Waiting& waiting);

std::vector<Finding> examine_restarts(const std::string& kind, const RestartFacts& facts);

}  // namespace ql3::cli::findings
