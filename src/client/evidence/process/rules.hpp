// Decides whether a worker process is alive. These functions perform no I/O.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "client/probe.hpp"
#include "client/evidence/process/facts.hpp"
#include "client/evidence/process/wall_clocks.hpp"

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
  // The tags of `ql3 run` that visible processes carry. Needed only if wrapper_may_run().
  std::set<std::string> wrapper_tags;
};

struct PidFacts {
  // The processes that have the worker's PID, in the stated namespace or else in any.
  std::vector<LiveProcess> processes;
  // Whether there may be others that the supervisor cannot see.
  enum class Hidden { nothing, this_pid, other_processes } hidden = Hidden::nothing;
  std::vector<ProcessSighting> sightings;
};

struct ProcessRuling {
  ProbeAnswer answer;
  // The processes that may be the worker.
  std::vector<LiveProcess> candidates;
  // New or changed sightings, which the caller must record.
  std::vector<ProcessSighting> record;
};

// The answer for a worker that cannot be checked from here; nothing if judge_process applies.
std::optional<ProbeAnswer> process_out_of_scope(const Worker& worker, const HostFacts& host);

ProcessRuling judge_process(const Worker& worker, const HostFacts& host, const PidFacts& pid);

// Whether the worker was started by a `ql3 run` that has not been released.
bool wrapper_may_run(const Worker& worker);

// Whether a not_running answer concerns a process that was seen alive or that stated its
// namespace, as opposed to one that was matched by host name alone.
bool is_exit_of_identified_process(const ProbeAnswer& answer);

}  // namespace ql3
