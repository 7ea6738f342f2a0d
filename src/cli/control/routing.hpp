// Lets the other commands take the URL that "ql3 watch" was given.
#pragma once

#include "cli/command.hpp"

namespace ql3::cli::watch {

// Points a parsed recovery command at the private server of its database, if one is running, and
// wraps it so that its changes reach the queue's database before it exits. Dispatch commands are
// never routed.
Run route_command(CLI::App& command, DatabaseUse use, Run run);

// Whether the command was pointed at a private server.
bool is_routed();

// The value of --dsn before it was routed, for the commands that ql3 suggests.
std::string typed_dsn(const std::string& dsn);

}  // namespace ql3::cli::watch
