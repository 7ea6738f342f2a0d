// Tells whether the processes that have outlived the command may include a worker.
#pragma once

#include <cstdint>
#include <set>

#include <sys/types.h>

#include "cli/run/heirs.hpp"

namespace ql3::cli::wrapper {

class Leftovers {
 public:
  explicit Leftovers(const Heirs& heirs) : heirs_(heirs) {}

  // Call this before the command gets its stop signal.
  void note_sockets_of(pid_t command);
  // Whether one is an heir, or has a database connection of its own. `has_tagged_session` is what
  // the server shows.
  bool has_worker(bool has_tagged_session) const;

 private:
  const Heirs& heirs_;
  std::set<std::uint64_t> command_sockets_;  // inodes; empty unless it used the database
};

}  // namespace ql3::cli::wrapper
