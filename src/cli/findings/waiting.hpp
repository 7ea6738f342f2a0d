// Jobs that no worker takes, and jobs that the queue's own timeout restarts.
#pragma once

#include "cli/findings/workers.hpp"

namespace ql3::cli::findings {

std::vector<Finding> examine_waiting(const presets::Queue& queue, const inspect::Waiting& waiting);

// A running job that the queue's own timeout has started again, or soon will.
struct TimedJob {
  std::string id;
  std::optional<double> restart_age;  // in seconds
  oncall::Seconds time_left;
};

// Throws StoreError.
std::vector<TimedJob> read_timed_jobs(inspect::QueueReader& reader, const presets::Queue& queue);

std::vector<Finding> examine_timeouts(const presets::Queue& queue, std::span<const TimedJob> jobs,
                                      const Fleet& fleet, std::span<const Session> sessions);

// "200 jobs are due; the oldest has waited 12 min", or "no job is due".
std::string waiting_text(const inspect::WaitingGroup& group);

}  // namespace ql3::cli::findings
