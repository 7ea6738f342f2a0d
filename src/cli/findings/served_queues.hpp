// The queues whose jobs each wrapper's worker has taken.
#pragma once

#include <map>
#include <set>

#include "cli/findings/workers.hpp"

namespace ql3::cli::findings {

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

}  // namespace ql3::cli::findings
