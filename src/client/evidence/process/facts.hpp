// What the process probe observes and remembers.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>

#include "client/worker/worker.hpp"
#include "client/worker/worker_probe.hpp"

namespace ql3 {

// A reading of CLOCK_BOOTTIME, which setting the wall clock does not affect.
using Uptime = std::chrono::microseconds;

// The PID namespace in which a supervisor runs.
struct ProcessPlace {
  std::string host;     // normalized
  std::string machine;  // derived from the machine id; may be empty
  std::string boot_id;
  std::string pid_namespace;
  // The kernel reuses namespace numbers, so this is part of the identity. Zero on a host.
  Uptime created{};

  bool operator==(const ProcessPlace&) const = default;
  std::string id() const;
  // Whether this is the initial namespace, from which the processes of all containers are visible.
  bool whole_host() const { return pid_namespace == "4026531836"; }
};

struct LiveProcess {
  std::int64_t pid = 0;  // in the supervisor's namespace
  Uptime started{};      // rounded down to a clock tick
  // A wall-clock time at which the kernel recorded that the process existed.
  std::optional<UnixTime> existed_at;
  bool suspended = false;  // by a stop signal or a cgroup freezer
  bool kernel_thread = false;
  // Whether the process has the worker's PID in a namespace below the supervisor's.
  bool in_container = false;
};

// A process that was alive while a job named its PID.
struct ProcessSighting {
  ProcessPlace place;
  std::int64_t pid = 0;
  Uptime started{};
  // The process may own any job that started at or after this time.
  UnixTime since{};
  // Whether a process in another namespace had the same PID.
  bool shared = false;
  // The same as `since`, but by the clock that is furthest ahead.
  UnixTime surely_since{};
  // The job with this `started_at` already existed at `seen_at`, whatever any wall clock shows.
  UnixTime job{};
  Uptime seen_at{};
};

Sighting to_sighting(const ProcessSighting& seen);
std::optional<ProcessSighting> process_sighting_of(const Sighting& sighting);

}  // namespace ql3
