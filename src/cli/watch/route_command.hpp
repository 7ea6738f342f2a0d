// Lets the other commands take the URL that "ql3 watch" was given.
#pragma once

#include "cli/base/command.hpp"

namespace ql3::cli::watch {

// Points a parsed recovery command at the private server of this host's watcher, if there is
// one, and wraps it so that its changes reach the queue's database before it exits.
// Dispatch commands are never routed.
Run route_command(CLI::App& command, DatabaseUse use, Run run);

}  // namespace ql3::cli::watch
