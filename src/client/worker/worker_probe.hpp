// The interface of the built-in probes. They check workers rather than jobs, so that a supervisor
// can watch many jobs without claiming them.
#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <stop_token>
#include <string>
#include <vector>

#include "client/probe.hpp"
#include "client/worker/worker.hpp"

namespace ql3 {

// A record that a worker was seen alive in one place.
struct Sighting {
  // Identifies the pod or process that was seen; at most 255 bytes.
  std::string place;
  // A JSON object of at most 2 KiB, defined by the probe.
  std::string facts;
};

// What supervisors remember about the workers of one kind. It outlives each of them.
class WorkerMemory {
 public:
  virtual ~WorkerMemory() = default;

  // What any supervisor recorded under this name, oldest first. A name is chosen by the probe and
  // has at most 512 bytes. Sightings that no supervisor asks for any more are pruned.
  virtual std::vector<Sighting> sightings(const std::string& name) = 0;

  // Adds the sighting, or replaces the one of that place. Repeating a call writes nothing.
  virtual void record(const std::string& name, const Sighting& sighting) = 0;

  // Whether a supervisor whose WorkerProbe::place() was `place` may still be running.
  virtual bool supervisor_may_run(const std::string& place) = 0;
};

// One reading of the database's clock, paired with this host's CLOCK_BOOTTIME.
struct DatabaseTime {
  std::chrono::microseconds database;  // since 1970
  std::chrono::microseconds boot;
  std::chrono::microseconds error;  // the pairing is exact to within this, either way
};

struct WorkerCheck {
  WorkerMemory& memory;
  // Taken within the last few seconds.
  std::optional<DatabaseTime> time;
  // True under a claim: not_running must rest on a read that began during this call.
  // False in a survey: caches may answer, and not_running only leads to a claim.
  bool confirm;
  std::stop_token stop;
  Clock::Length timeout;
};

// Thread rule: several threads may call one probe at once.
class WorkerProbe {
 public:
  virtual ~WorkerProbe() = default;

  // As written after --probe KIND=, for logs.
  virtual std::string identity() const = 0;

  // One answer for each worker, in order. An unknown answer with `host` set means that only a
  // supervisor on that other host can tell. Reasons do not change while the facts stay the same.
  virtual std::vector<ProbeAnswer> check(std::span<const Worker> workers,
                                         const WorkerCheck& how) = 0;

  // Where this supervisor runs, if the probe depends on that; see WorkerMemory.
  virtual std::string place() const { return {}; }

  // Calls `wake`, from any thread, when a worker that was found alive may have ended, until the
  // returned handle is destroyed. A probe without events returns nothing and is only polled.
  virtual std::shared_ptr<void> subscribe(std::function<void()> /*wake*/) { return {}; }
};

}  // namespace ql3
