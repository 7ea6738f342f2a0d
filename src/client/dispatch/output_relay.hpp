// Forwards a program's standard output, so that a report can follow on a line of its own.
#pragma once

#include <sys/types.h>

#include "client/base/process.hpp"

namespace ql3 {

// The relay is a process, not a thread: a dispatched program must outlive a killed dispatcher, and
// would die of SIGPIPE if its reader were gone.
class OutputRelay {
 public:
  // Throws std::system_error if the relay cannot be started.
  // REQUIRES: no connection is open and no other thread runs; the relay is a fork without exec.
  OutputRelay();

  // The descriptors for the program's standard output and error; -1 means "inherit".
  int output() const noexcept { return input_.number(); }
  int errors() const noexcept { return carries_errors_ ? input_.number() : -1; }

  // Waits until everything written so far is forwarded, and terminates an incomplete last line.
  // Later output, from processes that the program left running, goes to standard error.
  void finish(bool program_ran) noexcept;

 private:
  Descriptor input_;
  Descriptor control_;
  pid_t process_ = -1;
  bool carries_errors_ = false;
};

}  // namespace ql3
