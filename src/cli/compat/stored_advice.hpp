// The errors and advice of presets up to release 1.7.0 name "ql3 attach". In a database with the
// extension, that command would take the queue from the wrappers.
#pragma once

#include <string>

namespace ql3::cli::compat {

// Replaces that command with its equivalent.
std::string with_setup_command(std::string text);

}  // namespace ql3::cli::compat
