// The last step of a wrapper: recording that the worker's whole process tree has ended.
#pragma once

#include <functional>

#include "cli/run/launch.hpp"
#include "cli/run/registry.hpp"

namespace ql3::cli::wrapper {

// Records the exit, releases the incarnation, and exits with the worker's status within 5 s.
// `acquire` waits until no other thread uses `registry`, and returns whether errors are worth
// a retry. REQUIRES: every descendant was reaped.
[[noreturn]] void record_and_exit(const Launch& launch, Registry& registry, int wait_status,
                                  const std::function<bool()>& acquire);

}  // namespace ql3::cli::wrapper
