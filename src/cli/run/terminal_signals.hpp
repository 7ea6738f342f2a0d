// Tells the keeper of Ctrl-C and Ctrl-\. The terminal sends them to the worker's process group,
// which the keeper must stay out of, so this takes a sentinel that joins the group.
#pragma once

#include <vector>

#include <sys/types.h>

#include "client/base/process.hpp"

namespace ql3::cli::wrapper {

// Returns the sentinel's end of the connection, and stores the keeper's. Neither is open unless
// standard input is the controlling terminal.
Descriptor connect_terminal_sentinel(Descriptor& keeper_end);

// The work of that sentinel. REQUIRES: all signals are blocked.
void report_terminal_signals(int socket);

// The keeper's side.
class TerminalSignals {
 public:
  // `socket` is -1 without a terminal.
  TerminalSignals(int socket, pid_t worker_group);

  // Readable when take() has news.
  int changes() const { return socket_; }
  // The signals since the last call. With `is_last`, it waits briefly for any that are under way.
  std::vector<int> take(bool is_last);

 private:
  int socket_;
};

}  // namespace ql3::cli::wrapper
