// Registers an installed preset as a source with the extension in the same database.
#pragma once

#include <string>

#include "cli/presets/queue.hpp"
#include "client/connection.hpp"

namespace ql3::cli::presets {

bool has_extension(Connection& connection);

std::string register_statement(const Queue& queue);

// Succeeds also if an interrupted attach never registered the source.
std::string unregister_statement(const Queue& queue);

}  // namespace ql3::cli::presets
