// What the watchers or supervisors of each kind have published about themselves.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "cli/oncall/jobs.hpp"

namespace ql3::cli::doctor {

struct WorkerVerdict {
  oncall::WorkerLabel worker;
  bool is_verified = false;  // a probe knows whether it is alive
  std::string reason;
};

struct Supervision {
  oncall::Seconds seen;  // the latest heartbeat of a watcher that has not stopped
  bool is_paused = false;
  bool has_custom_probe = false;
  bool has_pod_probe = false;
  std::string unreadable;
  std::set<std::string> hosts;  // short names of the hosts whose processes a probe sees
  std::vector<WorkerVerdict> verdicts;
};

// By kind, for every kind that is attached or registered. `obstacles` gets the reason for each
// registry of ql3 watch that this login cannot read. Throws StoreError.
std::map<std::string, Supervision> read_supervision(Connection& connection,
                                                    std::vector<std::string>& obstacles);

}  // namespace ql3::cli::doctor
