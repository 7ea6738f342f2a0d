#include "cli/findings/served_queues.hpp"

namespace ql3::cli::findings {

ServedQueues::ServedQueues(std::span<const SupervisedFleet> queues, bool has_unread_queue)
    : only_kind_(queues.size() == 1 && !has_unread_queue ? queues.front().kind : "") {
  for (const SupervisedFleet& queue : queues) {
    for (const Taker& taker : queue.fleet.takers) kinds_[tag_in(taker.name)].insert(queue.kind);
    for (const oncall::JobGroup& jobs : queue.running)
      kinds_[tag_in(jobs.worker.facts.incarnation)].insert(queue.kind);
  }
}

std::set<std::string> ServedQueues::by(const std::string& tag) const {
  const auto found = kinds_.find(tag);
  return found == kinds_.end() ? std::set{only_kind_} : found->second;
}

}  // namespace ql3::cli::findings
