// Decides which workers are protected.
#pragma once

#include <optional>
#include <span>

#include "cli/findings/finding.hpp"
#include "cli/findings/fleet.hpp"
#include "cli/findings/supervision.hpp"

namespace ql3::cli::findings {

struct SupervisedFleet {
  std::string kind;
  Fleet fleet;
  Supervision supervision;
  std::vector<oncall::JobGroup> running;
};

// What happens to the jobs if the wrapper's container is lost. `all` are those of its database.
Finding protection_of(const Wrapper& wrapper, std::span<const Wrapper* const> all);

// A warning if a live worker may be presumed dead because its wrapper cannot connect.
std::optional<Finding> lockout_of(const Wrapper& wrapper);

// A wrapper registers with every queue of its database, and gets one finding for all of them.
std::vector<Finding> examine_workers(std::span<const SupervisedFleet> queues,
                                     std::span<const Session> sessions);

}  // namespace ql3::cli::findings
