// Whether the readiness check of ql3 dispatch would refuse the application's actions.
#pragma once

#include <vector>

#include "cli/findings/dispatch_readiness.hpp"
#include "cli/findings/finding.hpp"

namespace ql3::cli::findings {

// Leaves out a halt, which has its own finding. Throws StoreError if the connection fails.
std::vector<Finding> examine_dispatch_refusals(Connection& control,
                                               const DispatchReadiness& readiness);

}  // namespace ql3::cli::findings
