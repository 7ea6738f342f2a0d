// Decides whether a worker process is alive. These functions perform no I/O.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "client/evidence/process/facts.hpp"
#include "client/evidence/process/wall_clocks.hpp"
#include "client/worker/evidence.hpp"

namespace ql3 {

// Another PID namespace in which a supervisor has run under this host's short name.
struct Namesake {
  ProcessPlace place;
  bool supervised = true;  // that supervisor may still be running
};

struct HostFacts {
  ProcessPlace here;
  // `process:container`: the operator asserts that workers share their supervisor's container.
  bool same_container = false;
  UnixTime now{};  // by the clock of this host
  Uptime uptime{};
  WallClocks clocks;
  std::vector<Namesake> namesakes;
};

struct PidFacts {
  // The processes that have the worker's PID, in the stated namespace or else in any.
  std::vector<LiveProcess> processes;
  // Whether there may be others that the supervisor cannot see.
  enum class Hidden { nothing, this_pid, other_processes } hidden = Hidden::nothing;
  std::vector<ProcessSighting> sightings;
};

struct ProcessRuling {
  Sign sign = Sign::none;
  ProbeAnswer answer;
  // The processes that may be the worker.
  std::vector<LiveProcess> candidates;
  // New or changed sightings, which the caller must record.
  std::vector<ProcessSighting> record;
};

// The answer for a worker that cannot be checked from here; nothing if judge_process applies.
std::optional<ProbeAnswer> process_out_of_scope(const Worker& worker, const HostFacts& host);

ProcessRuling judge_process(const Worker& worker, const HostFacts& host, const PidFacts& pid);

}  // namespace ql3
