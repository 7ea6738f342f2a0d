// A WorkerMemory that lasts as long as the process, for probes that have no database connection.
#pragma once

#include <chrono>
#include <map>
#include <mutex>
#include <string>
#include <vector>

#include "client/worker/worker_probe.hpp"

namespace ql3 {

// Thread rule: any thread.
class LocalMemory : public WorkerMemory {
 public:
  std::vector<Sighting> sightings(const std::string& name) override;
  void record(const std::string& name, const Sighting& sighting) override;
  // Nothing is known about other supervisors.
  bool supervisor_may_run(const std::string&) override { return true; }

 private:
  static constexpr std::chrono::hours unused_max{1};
  static constexpr std::size_t sightings_max = 256;

  struct Entry {
    std::vector<Sighting> sightings;
    Clock::Time used;
  };

  std::mutex mutex_;
  std::map<std::string, Entry> entries_;
  Clock::Time pruned_ = BootClock::now();
};

}  // namespace ql3
