// The error of a setup that has found no queue, or one that it cannot use.
#pragma once

#include "cli/setup/setup.hpp"

namespace ql3::cli::watch {

// A sentence that lists the presets' and the registered kinds, or an empty string.
std::string kinds_hint(Connection& queue);

// `refusal` names a queue that cannot be used and the reason, or is empty. Without one, this first
// logs the commands for the tables that may be job tables.
[[noreturn]] void throw_no_queue(Connection& queue, const SetupRequest& request,
                                 const std::string& refusal);

}  // namespace ql3::cli::watch
