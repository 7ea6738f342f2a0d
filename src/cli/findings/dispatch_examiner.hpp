// All findings about dispatch, and what a screen keeps between two of its reads.
#pragma once

#include <vector>

#include "cli/findings/closed_attempts.hpp"
#include "cli/findings/dispatch_readiness.hpp"
#include "cli/findings/paced.hpp"

namespace ql3::cli::findings {

// Whether the readiness check of ql3 dispatch would refuse the application's actions, apart from a
// halt, which has its own finding. Throws StoreError if the connection fails.
std::vector<Finding> examine_dispatch_refusals(Connection& control,
                                               const DispatchReadiness& readiness);

class DispatchExaminer {
 public:
  // Call it after the queues were examined. `closed` may be null. Throws StoreError.
  void examine(Connection& control, bool covers_setup, ClosedAttempts* closed, Report& report);

 private:
  DispatchReadiness readiness_;
  Paced<std::vector<Finding>> refusals_;
};

}  // namespace ql3::cli::findings
