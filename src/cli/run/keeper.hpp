// The keeper: the worker's parent process, which holds the lease and enforces it.
#pragma once

#include "cli/run/inherited.hpp"
#include "cli/run/launch.hpp"

namespace ql3::cli::wrapper {

// `from_outer` is a pipe with one byte for each signal to forward; it closes when the outer process
// dies. The keeper exits normally only after it has reaped the whole tree.
// REQUIRES: all signals are blocked.
[[noreturn]] void run_keeper(const Launch& launch, const Inherited& inherited, int from_outer);

}  // namespace ql3::cli::wrapper
