// Whether the wrappers can recover a queue that has no watcher, and whether they do.
#pragma once

#include "cli/findings/finding.hpp"
#include "cli/findings/fleet.hpp"

namespace ql3::cli::findings {

// What the wrappers' last checks have left; see queues/common/recovery.sql.
struct CheckErrors {
  std::string of_check;   // why no check could be made
  std::int64_t jobs = 0;  // whose transition has failed
  std::string id = {};    // of one of them
  std::string of_job = {};
  std::string of_limit = {};  // why --max-runtime is not enforced
  bool search_timed_out = false;
};

// Throws StoreError.
CheckErrors read_check_errors(inspect::QueueReader& reader, const presets::Queue& queue);

std::vector<Finding> examine_wrappers_recovery(const presets::Settings& settings,
                                               const Fleet& fleet, const oncall::KindCounts& counts,
                                               const CheckErrors& errors);

// Whether a running wrapper would recover a dead worker's job.
bool has_recoverer(const Fleet& fleet);

}  // namespace ql3::cli::findings
