// Lets the CLI word its own log of jobs, without a change to the installed headers.
#pragma once

#include "client/supervisor.hpp"

namespace ql3 {

// If a pass's claim store also implements this, it is told of each job instead of the listener.
class JobObserver {
 public:
  virtual ~JobObserver() = default;

  // Called on the thread of the pass, after the claim has ended.
  virtual void job_ended(const TargetReport& report, Level level) = 0;
};

}  // namespace ql3
