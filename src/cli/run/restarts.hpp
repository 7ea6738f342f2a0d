// Notices a restarter inside the wrapper, such as supervisord or a shell loop. It outlives each
// worker that it starts, so the wrapper never sees a worker's exit.
#pragma once

#include <span>

#include "cli/run/children.hpp"

namespace ql3::cli::wrapper {

// The name of the restarter that has this command line, or an empty string.
std::string restarter_name(std::span<const std::string> words);

class Restarts {
 public:
  // Call this after each scan of the tree.
  void scan(const Children& children);

  // What starts the process with the database sessions again; empty if nothing is known to.
  const std::string& restarter() const { return restarter_; }
  // The jobs that were taken before this time may have lost their process.
  std::optional<Clock::Time> replaced_at() const { return replaced_at_; }

 private:
  struct Client {
    std::string command;
    std::optional<Clock::Time> ended_at = {};
  };

  void add_client(const ProcessKey& process, const Children::Child& child,
                  const std::string& command);

  // The topmost processes that have had a database connection. What they start are their helpers.
  std::map<ProcessKey, Client> clients_;
  std::string restarter_;
  std::optional<Clock::Time> replaced_at_;
};

}  // namespace ql3::cli::wrapper
