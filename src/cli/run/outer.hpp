// The outer process, which may be PID 1. It forwards signals to the keeper and reaps orphans. If
// the keeper dies, it kills the worker and records the exit.
#pragma once

#include "cli/run/launch.hpp"

namespace ql3::cli::wrapper {

// Returns the worker's exit status. REQUIRES: this process has only one thread, and the connection
// string is valid.
int run_outer(const Launch& launch);

}  // namespace ql3::cli::wrapper
