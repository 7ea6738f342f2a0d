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

// Why a running watcher cannot read the queue, or an empty string.
std::string watchers_read_fault(Connection& queue, const SourceName& source);

// The query for that reason and its age in seconds, with the placeholders @reports@ and @kind@. A
// watcher repeats it after each failed read, which can be a minute apart.
inline constexpr const char* read_fault_query = R"(
SELECT results #>> '{}' AS reason, floor(date_part('epoch', now() - seen_at))::text AS age
  FROM @reports@
 WHERE kind = @kind@ || ' unread' AND seen_at > now() - interval '1 min'
   AND NOT EXISTS (SELECT FROM @reports@
                    WHERE kind = @kind@ AND NOT stopped AND seen_at > now() - interval '13 s')
 ORDER BY seen_at DESC LIMIT 1)";

}  // namespace ql3::cli::watch
