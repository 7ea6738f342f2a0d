// Small helpers for the system calls of the wrapper.
#pragma once

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <optional>
#include <string>
#include <system_error>

#include <sys/wait.h>
#include <unistd.h>

#include "client/clock.hpp"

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

inline bool is_stop_signal(int signal) { return signal == SIGTERM || signal == SIGINT; }

// Nothing if reading fails.
inline std::optional<std::string> read_to_end(int descriptor) {
  std::string text;
  for (char buffer[4096];;) {
    const ssize_t size = read(descriptor, buffer, sizeof buffer);
    if (size < 0) return std::nullopt;
    if (size == 0) return text;
    text.append(buffer, static_cast<std::size_t>(size));
  }
}

// Nothing stands for never.
inline std::optional<Clock::Time> earliest_time(std::optional<Clock::Time> a,
                                                std::optional<Clock::Time> b) {
  if (a && b) return std::min(*a, *b);
  return a ? a : b;
}

}  // namespace ql3::cli::wrapper
