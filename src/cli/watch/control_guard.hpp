// Keeps a watcher from running on with a private server that it cannot use, and from blaming the
// queue's database for an error of the control database.
#pragma once

#include <filesystem>
#include <optional>
#include <string>
#include <vector>

#include "cli/queue_db/source.hpp"

namespace ql3::cli::watch {

struct GuardedWatcher {
  ConnectionOptions queue;
  std::vector<SourceName> sources;
  std::string name;                            // in the shared tables
  std::optional<std::filesystem::path> state;  // of a private server

  // Leaves the cause in the queue's database for ql3 doctor, if that responds.
  void record_fault(const std::string& cause) const noexcept;
  // Also logs it, and exits with status 4.
  [[noreturn]] void give_up(const std::string& cause) const noexcept;
};

// From now on, each error of the control database names it. The process exits if its private server
// is full or damaged, or has kept failing for a minute.
void guard_control(const GuardedWatcher& watcher, const std::string& control_dsn);

}  // namespace ql3::cli::watch
