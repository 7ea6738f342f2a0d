// Workers that are still running after ql3 has taken a job from them.
#pragma once

#include "cli/findings/workers.hpp"

namespace ql3::cli::findings {

// One job that a worker has lost. Ages are in seconds.
struct LostJob {
  enum class Fence : std::uint8_t {
    none,  // --no-fence, or no trigger
    with_stop,
  };

  std::string id;
  std::string tag;  // of that worker
  Fence fence = Fence::none;
  std::int64_t age = 0;
  std::int64_t overdue_for = 0;  // since the stop should have ended the worker; negative before
  bool runs_again = false;
};

// Throws StoreError.
std::vector<LostJob> read_lost_jobs(inspect::QueueReader& reader, const presets::Queue& queue);

std::vector<Finding> examine_late_workers(const SupervisedFleet& queue,
                                          std::span<const LostJob> jobs,
                                          std::span<const Session> sessions);

}  // namespace ql3::cli::findings
