// Decides which orphans get a stop signal only later. In "worker | tee log", a worker that outlives
// tee fails its jobs at its next line of output, so a pipe's reader waits for the writer's end.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "cli/run/processes.hpp"
#include "client/clock.hpp"

namespace ql3::cli::wrapper {

// Processes are named by their entries in /proc.
class PipeReaders {
 public:
  // Call it before the signal is sent, because a worker may ignore further ones while it finishes.
  void note_processes_heeding(int signal);

  // The children of this process that must not get the signal yet. `tree` has all its descendants,
  // parents first.
  std::set<std::string> spared(const std::vector<ProcessEntry>& tree);

 private:
  std::set<std::string> heeding_;
  std::map<std::string, Clock::Time> spared_until_;
};

}  // namespace ql3::cli::wrapper
