// The first release sent a probe one line. The second adds a blank line, which offers batches but
// breaks a probe that treats every line as a job.
#pragma once

#include <atomic>
#include <functional>
#include <string_view>

#include "client/probe.hpp"

namespace ql3 {

// One run of a probe program for one job.
struct ProbeRun {
  ProbeAnswer answer;
  // It exited by itself, with any status.
  bool exited = false;
  bool wrote_output = false;
};

using ProbeRunner = std::function<ProbeRun(std::string_view terminator, const ProbeCall&)>;

// Runs the program, and if it gives no valid response, runs it again with the other terminator
// within the same timeout. `plain_runs_left` counts the calls that start without the blank line.
ProbeAnswer run_with_either_terminator(const ProbeRunner& run, const ProbeCall& call,
                                       std::atomic<int>& plain_runs_left);

}  // namespace ql3
