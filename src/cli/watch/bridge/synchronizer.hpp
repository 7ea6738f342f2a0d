// Keeps the control database in step with the queue's database: the mirror, pauses and parks, and
// the requests of operator commands.
#pragma once

#include <atomic>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "cli/watch/bridge/source.hpp"

namespace ql3::cli::watch {

// It has separate connections, so that a pause can overtake a verdict that is stuck in transit.
// Thread rule: one thread at a time.
class Synchronizer {
 public:
  Synchronizer(ConnectionOptions queue, ConnectionOptions control,
               const std::vector<Source>& sources);

  // The first synchronization. Throws StoreError.
  void start();
  // Does what is due. A failure makes the kind unreadable, with the reason.
  void step() noexcept;
  // Whether the last pull left out the jobs of live workers. Any thread may call this.
  bool has_unmirrored_jobs() const;

 private:
  struct Tracked {
    Source source;
    Clock::Time due = {};
    std::string failure = {};
  };

  Result control(const char* statement, const std::vector<Parameter>& parameters);
  void synchronize_if_due(Tracked& kind);
  std::string exchange_holds(const Source& source);
  void pull(const Source& source);
  void report_failure(Tracked& kind, const std::string& reason);

  Remote queue_;
  Connection control_;
  std::vector<Tracked> kinds_;
  std::map<std::string, std::atomic<bool>> unmirrored_;
};

}  // namespace ql3::cli::watch
