// The keeper: the worker's parent process, which holds the lease and enforces it.
#pragma once

#include "cli/run/inherited.hpp"
#include "cli/run/launch.hpp"
#include "cli/run/state_file.hpp"

namespace ql3::cli::wrapper {

struct KeeperPipes {
  int signals;        // one byte for each signal to forward; closes when the outer process dies
  int setup_failure;  // why the keeper died before it could start the worker
  int terminal;       // see terminal_signals.hpp
};

// The keeper exits normally only after it has reaped the whole tree.
// REQUIRES: all signals are blocked.
[[noreturn]] void run_keeper(const Launch& launch, const Inherited& inherited,
                             const StateFile& state, KeeperPipes pipes);

}  // namespace ql3::cli::wrapper
