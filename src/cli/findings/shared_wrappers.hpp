// A wrapper registers with every queue of its database, also with those that its worker never uses.
#pragma once

#include <map>
#include <set>
#include <span>
#include <vector>

#include "cli/findings/workers.hpp"

namespace ql3::cli::findings {

// The queues whose jobs each wrapper's worker has taken.
class ServedQueues {
 public:
  ServedQueues(std::span<const SupervisedFleet> queues, bool has_unread_queue);

  // The kinds. For a worker that has taken no job, that of the only queue, or else an empty one.
  std::set<std::string> by(const std::string& tag) const;
  bool has(const std::string& tag, const std::string& kind) const { return by(tag).contains(kind); }

 private:
  std::map<std::string, std::set<std::string>> kinds_;  // by tag
  std::string only_kind_;
};

// One warning for each worker that was the last one of its queues.
std::vector<Finding> examine_deserted_queues(std::span<const SupervisedFleet> queues);

// Adds a failure for each live wrapper whose worker has taken jobs from a queue that it has not
// registered with, and removes the finding that calls it protected there.
void report_missed_queues(std::span<const SupervisedFleet> queues, std::vector<Finding>& findings);

// A warning if wrappers cost the server much for queues that --schema would leave out.
std::vector<Finding> examine_unused_queues(std::span<const SupervisedFleet> queues,
                                           const ServedQueues& served);

}  // namespace ql3::cli::findings
