// The command line that ql3 setup and ql3 watch share, and their --wait.
#pragma once

#include <functional>

#include "cli/setup/setup.hpp"

namespace ql3::cli::watch {

struct SetupOptions {
  std::string url;
  bool wait = false;
  SetupRequest request;

  // The request, with the operand and the spellings of kinds resolved.
  SetupRequest resolved() const;
};

// Everything but --kind.
void add_setup_options(CLI::App& app, SetupOptions& into);

// The help begins with the options that a first deployment may need.
void group_advanced_options(CLI::App& app);

// Calls `set_up`. With --wait, it repeats that while the deployment may still be starting the
// database or running the queue's migrations. Returns false after a signal.
bool set_up_when_possible(const SetupOptions& options, const std::function<void()>& set_up);

}  // namespace ql3::cli::watch
