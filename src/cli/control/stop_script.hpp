// Requests to stop a worker go straight to the queue's database, so they need no running watcher.
#pragma once

#include <string>

#include "cli/control/registration.hpp"

namespace ql3::cli::watch {

// Statements that pass the JSON text `call` to the source's stop function, and select its reply.
// They must run as the source's owner, in one transaction at READ COMMITTED.
std::string stop_script(const SourceName& source, const std::string& call,
                        const std::string& reason);

// The same for the oldest job that has overrun --max-runtime, if a stop is due.
std::string stop_overdue_script(const SourceName& source);

}  // namespace ql3::cli::watch
