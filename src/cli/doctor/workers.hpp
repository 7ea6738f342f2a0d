// Decides which workers are protected.
#pragma once

#include <span>

#include "cli/doctor/doctor.hpp"
#include "cli/doctor/fleet.hpp"
#include "cli/doctor/supervision.hpp"

namespace ql3::cli::doctor {

struct SupervisedFleet {
  std::string kind;
  Fleet fleet;
  Supervision supervision;
};

// A wrapper registers with every queue of its database, and gets one finding for all of them.
std::vector<Finding> examine_workers(std::span<const SupervisedFleet> queues,
                                     std::span<const Session> sessions);

}  // namespace ql3::cli::doctor
