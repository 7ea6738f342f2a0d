// The page that tells what an action has done to each job or kind.
#pragma once

#include "cli/screens/web/page.hpp"

namespace ql3::cli::web {

class ActionReport {
 public:
  // An empty rejection means that the action has succeeded.
  void add(Values item, const std::string& result, const std::string& rejection);
  // The queue has ended the job instead of requeueing it.
  void add_discarded(Values item);
  // The control database of ql3 watch has the change, but the queue's database may not.
  void add_unconfirmed(Values item);

  Page page() const;

 private:
  ValueList items_;
  std::size_t succeeded_ = 0;
  std::size_t discarded_ = 0;
  bool unconfirmed_ = false;
};

}  // namespace ql3::cli::web
