// Jobs that no worker takes, and jobs that the queue's own timeout restarts.
#pragma once

#include "cli/findings/workers.hpp"

namespace ql3::cli::findings {

std::vector<Finding> examine_waiting(const presets::Queue& queue, const inspect::Waiting& waiting);

// Throws StoreError.
std::vector<Finding> examine_timeouts(inspect::QueueReader& reader, const presets::Queue& queue,
                                      const Fleet& fleet, std::span<const Session> sessions);

// "200 jobs are due; the oldest has waited 12 min", or "no job is due".
std::string waiting_text(const inspect::WaitingGroup& group);

}  // namespace ql3::cli::findings
