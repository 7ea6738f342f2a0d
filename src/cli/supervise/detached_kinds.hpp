// The kinds of a running supervisor that are detached at present, as during a queue's migration.
#pragma once

#include <functional>
#include <set>
#include <string>
#include <vector>

#include "client/events.hpp"
#include "client/store_error.hpp"

namespace ql3::cli {

// The server rejects a whole claim if one of its kinds is detached. Thread rule: one thread.
class DetachedKinds {
 public:
  // `read_attached` asks the control database, and may throw StoreError. `is_detached` is optional,
  // and answers from memory for a queue in another database.
  DetachedKinds(std::function<std::set<std::string>()> read_attached,
                std::function<bool(const std::string&)> is_detached, Tell listener);

  // Returns whether the set changed, and logs each change. The database is asked only while a kind
  // is missing there, or if `rejected` reports that it did not know one.
  bool refresh(const std::vector<std::string>& supervised, bool rejected);

  std::set<std::string> kinds() const { return kinds_; }

 private:
  const std::function<std::set<std::string>()> read_attached_;
  const std::function<bool(const std::string&)> is_detached_;
  const Tell listener_;
  std::set<std::string> missing_;  // in the control database
  std::set<std::string> kinds_;
};

}  // namespace ql3::cli
