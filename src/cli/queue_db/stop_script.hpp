// Requests to stop a worker, or to start postponed jobs, go straight to the queue's database. So
// they need no running watcher.
#pragma once

#include <string>

#include "cli/queue_db/registration.hpp"

namespace ql3::cli::watch {

// Statements that pass the JSON text `call` to the source's stop function, and select its reply.
// They must run as the source's owner, in one transaction at READ COMMITTED.
std::string stop_script(const SourceName& source, const std::string& call,
                        const std::string& reason);

// The same for the oldest job that has overrun --max-runtime, if a stop is due.
std::string stop_overdue_script(const SourceName& source);

// Like stop_script(), for the function that starts postponed jobs.
std::string start_script(const SourceName& source, const std::string& call,
                         const std::string& reason);

}  // namespace ql3::cli::watch
