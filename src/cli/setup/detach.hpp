// What "ql3 detach" removes from the queue's database, besides a preset or an attached source.
#pragma once

#include "cli/base/command.hpp"

namespace ql3::cli::watch {

// Wraps the parsed command, so that it asks first, and also removes the kind's registration and
// stored options.
Run with_unregistration(const CLI::App& command, Run detach);

}  // namespace ql3::cli::watch
