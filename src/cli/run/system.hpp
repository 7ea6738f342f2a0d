// Small helpers for the system calls of the wrapper.
#pragma once

#include <cerrno>
#include <system_error>

#include <sys/wait.h>

namespace ql3::cli::wrapper {

// Returns `result`, or throws std::system_error if the call failed.
inline int checked(int result, const char* call) {
  if (result < 0) throw std::system_error(errno, std::generic_category(), call);
  return result;
}

// The exit status that a shell reports for a wait status.
inline int shell_status(int wait_status) {
  return WIFSIGNALED(wait_status) ? 128 + WTERMSIG(wait_status) : WEXITSTATUS(wait_status);
}

}  // namespace ql3::cli::wrapper
