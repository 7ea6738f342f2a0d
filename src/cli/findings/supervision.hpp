// What the watchers or supervisors of each kind have published about themselves.
#pragma once

#include <map>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "cli/queue_db/registration.hpp"
#include "cli/oncall/jobs.hpp"
#include "cli/base/remedy.hpp"
#include "cli/presets/queue.hpp"

namespace ql3::cli::findings {

struct WorkerVerdict {
  oncall::WorkerLabel worker;
  bool is_verified = false;  // a probe knows whether it is alive
};

struct Supervision {
  oncall::Seconds seen;  // the latest heartbeat of a watcher that has not stopped
  std::optional<watch::SourceName> watched;  // unless the extension supervises it
  bool is_attached = false;                  // to the extension
  bool may_be_attached = false;              // but no profile of this login covers the kind
  bool has_custom_probe = false;
  bool has_pod_probe = false;
  std::string watcher_fault;    // why the latest watcher stopped working
  std::string read_fault;       // why the running watcher cannot read the queue
  std::string notify_fault;     // why the latest message of --notify was not delivered
  std::set<std::string> hosts;  // short names of the hosts whose processes a probe sees
  std::vector<WorkerVerdict> verdicts;

  bool by_wrappers() const { return watched && watched->by_wrappers(); }
  Party party() const;
};

enum class Sight : std::uint8_t { unseen, maybe, seen };

// Whether a probe could tell that a worker of this name has died.
Sight sight_of(const Supervision& supervision, const oncall::WorkerLabel& worker);

// By kind, for every kind that is attached or registered. `obstacles` gets the reason for each
// registry of ql3 watch that this login cannot read. Throws StoreError.
std::map<std::string, Supervision> read_supervision(Connection& connection,
                                                    std::span<const presets::Queue> queues,
                                                    std::vector<std::string>& obstacles);

}  // namespace ql3::cli::findings
