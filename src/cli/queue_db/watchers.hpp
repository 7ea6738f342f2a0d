// Whether a watcher that recovers a queue is running.
#pragma once

#include <string>

#include "cli/queue_db/registration.hpp"

namespace ql3::cli::watch {

// Both throw StoreError.

// The time of a watcher's latest report, or an empty string if that is old or the watcher has
// stopped.
std::string latest_report(Connection& queue, const SourceName& source);

// Throws if a watcher reports on the kind, because it would take the queue over again. Only its
// next report tells it from one that was just killed, so this can take 13 s.
void require_no_watcher(Connection& queue, const std::string& kind);

}  // namespace ql3::cli::watch
