// Resumes a frozen tree so that a prefork server survives. Its master kills a child whose heartbeat
// is old, and the child first sleeps for the rest of the interval in which it was stopped.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "client/clock.hpp"

namespace ql3::cli::wrapper {

class GradualResume {
 public:
  // Resumes all descendants except the parents of forked children. REQUIRES: all are stopped.
  explicit GradualResume(Clock::Time latest);

  // Resumes each parent whose children had woken by the previous call. False if none is left, or
  // once `latest` has come: the caller then resumes the whole tree.
  bool step();

 private:
  using SleepCounts = std::map<std::string, std::uint64_t>;

  std::map<std::string, SleepCounts> sleeping_children_;  // by parent
  Clock::Time latest_;
};

}  // namespace ql3::cli::wrapper
