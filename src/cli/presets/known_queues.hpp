// One detection for a command that sets up many queues. Repeating it for each of them would take
// time in proportion to the square of their number.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "cli/presets/queue.hpp"

namespace ql3::cli::presets {

// Every call that takes a connection throws StoreError.
class KnownQueues {
 public:
  void detect(Connection& connection) { queues_ = detect_queues(connection); }
  const std::vector<Queue>& all() const { return queues_; }

  // The same table's queue as it is known now, or else `queue`.
  const Queue& latest(const Queue& queue) const;

  // Detects the queues again if another session has set up or changed this one. A long setup must
  // not undo the options that a second command has given meanwhile.
  void refresh_if_changed(Connection& connection, const Queue& queue);

  // Also for a queue whose installation is only shown, so that the next one gets another kind.
  void note_installed(Queue queue);

  // True the first time for each text.
  bool is_new_advice(const std::string& text) { return advice_.insert(text).second; }

 private:
  std::vector<Queue> queues_;
  std::set<std::string> advice_;
};

}  // namespace ql3::cli::presets
