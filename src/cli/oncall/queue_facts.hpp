// Adds to the on-call screens what only the queue's own tables tell. Those screens must work while
// that database is down or closed to the role, so nothing here throws StoreError.
#pragma once

#include <map>
#include <mutex>
#include <set>
#include <span>

#include "cli/inspect/reader.hpp"
#include "cli/oncall/overview.hpp"

namespace ql3::cli::oncall {

// Thread rule: any thread.
class QueueFacts {
 public:
  explicit QueueFacts(ConnectionOptions options);

  // Counts the waiting jobs of each kind. With `max_wait`, it also adds problems.
  void add_waiting(Overview& overview, Seconds max_wait);

  // Adds a note for each worker that forks, unless its jobs name their processes.
  void add_forking_workers(Overview& overview);

  // Corrects the ages, and adds the queue's own worker and heartbeat. The jobs are of one kind.
  void add_to(std::span<Job> jobs);

  // Those of the jobs that are running or will run again. Nothing if that is not known.
  std::optional<std::set<std::string>> unfinished(const std::string& kind,
                                                  std::span<const std::string> ids);

  // Frees the connection until the next call.
  void disconnect();

 private:
  struct Counted {
    inspect::Waiting waiting;
    Clock::Time expires;
  };

  // Calls `read` with the kind's queue, unless it is a custom source. Returns why that failed.
  template <typename Read>
  std::string with_queue(const std::string& kind, Read read);

  std::mutex mutex_;
  inspect::QueueReader reader_;
  std::map<std::string, Counted> counted_;
  std::string outage_;
  Clock::Time outage_expires_;
};

// Names the database that the command was given. Call it at most once, before the command runs.
void use_queue_database(ConnectionOptions options);
// Null without that call.
QueueFacts* queue_facts();

}  // namespace ql3::cli::oncall
