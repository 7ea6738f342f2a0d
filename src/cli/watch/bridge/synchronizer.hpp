// Keeps the control database in step with the queue's database: the mirror, pauses and parks, the
// audit log, and the requests of operator commands.
#pragma once

#include <atomic>
#include <functional>
#include <list>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "cli/watch/bridge/sharing.hpp"
#include "client/base/heartbeat.hpp"

namespace ql3::cli::watch {

// It has separate connections, so that a pause can overtake a verdict that is stuck in transit.
// Thread rule: the const members on any thread.
class Synchronizer {
 public:
  Synchronizer(ConnectionOptions queue, ConnectionOptions control,
               const std::vector<Source>& sources, Participant self, Findings& findings);
  // Tells the other watchers.
  ~Synchronizer();

  // Synchronizes once, and then on a thread of its own, which also calls `maintain`. Throws
  // StoreError if a database cannot be used. Other failures make their kind unreadable.
  void start(std::function<void()> maintain);

  // Whether the last pull left out jobs.
  bool has_unmirrored_jobs() const;
  bool is_detached(const std::string& kind) const;

 private:
  struct Tracked {
    explicit Tracked(Source watched) : source(std::move(watched)) {}

    const Source source;
    Clock::Time due;
    // While the survey rests: the time of the next pull, and of the next exchange of holds.
    Clock::Time resting_pull_due;
    Clock::Time resting_due;
    std::int64_t pulled_version = -1;  // of the results
    std::int64_t pulled_census = -1;   // its version before the last pull
    std::int64_t skipped_pulls = 0;    // since the last count
    std::string failure;
    Clock::Time failing_since;
    Clock::Time next_diagnosis;
    bool is_unreachable = false;  // that failure was not a server's reply
    std::atomic<bool> has_unmirrored_jobs = false;
    std::atomic<bool> is_detached = false;
  };

  Result control(const char* statement, const std::vector<Parameter>& parameters);
  bool may_have_requests() noexcept;
  bool is_resting(const Tracked& kind);
  bool is_due(const Tracked& kind);
  std::set<std::string> settled_kinds() noexcept;
  void share_results();
  void step() noexcept;
  void synchronize_if_due(Tracked& kind);
  void repeat_holds(const Source& source, const std::string& holds);
  void update_mirror(Tracked& kind, bool may_renew);
  void renew_mirror(Tracked& kind);
  bool extend_mirror(Tracked& kind, Clock::Time from, const Parameter& jobs);
  void pull(Tracked& kind);
  std::string exchange_holds(Tracked& kind);
  Result call_shared(Tracked& kind, const std::string& changes);
  void report_failure(Tracked& kind, const std::exception& cause);
  void exit_if_owner_changed(const Tracked& kind);

  const Participant self_;
  Findings& findings_;
  Remote queue_;
  Connection control_;
  Sharing sharing_;
  std::list<Tracked> kinds_;
  std::unique_ptr<Heartbeat> thread_;
};

}  // namespace ql3::cli::watch
