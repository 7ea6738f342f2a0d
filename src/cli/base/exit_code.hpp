// The exit codes of the program, the same for every command.
#pragma once

#include "client/dispatch.hpp"
#include "client/store_error.hpp"

namespace ql3::cli {

enum ExitCode : int { done = 0, not_converged = 1, usage = 2, not_ready = 3, unreachable = 4 };

// What `ql3 dispatch` has beyond these.
enum DispatchExitCode : int {
  recorded_success = 0,
  recorded_failure = 10,
  foreign = 11,
  concluded = 12,
  identity_conflict = 13,
  halted = 14,
  unknown = 15,
  not_sent = 16
};

// The code for a command that ended with this error.
ExitCode exit_code_of(const StoreError& error) noexcept;
int exit_code_of(const DispatchReport& report) noexcept;

}  // namespace ql3::cli
