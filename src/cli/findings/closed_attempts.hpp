// The dispatch attempts that this process has closed as unknown. A role with only the runtime
// profile can look an attempt up, but cannot list any, so its supervisor must remember them.
#pragma once

#include <deque>
#include <mutex>
#include <string>
#include <vector>

#include "cli/findings/dispatch_facts.hpp"

namespace ql3::cli::findings {

// Thread rule: any thread.
class ClosedAttempts {
 public:
  void add(const std::string& attempt);

  // Those of this database that are still unknown, by action. It forgets the ones that have been
  // decided. Throws StoreError.
  std::vector<UndecidedDispatches> read_undecided(Connection& control);

 private:
  std::mutex mutex_;
  std::deque<std::string> attempts_;  // the latest ones
};

}  // namespace ql3::cli::findings
