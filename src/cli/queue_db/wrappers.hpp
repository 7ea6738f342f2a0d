// Queues that their workers' wrappers recover, without a watcher. Their pauses, parks and logs are
// in the shared tables, as under a watcher. See queues/common/recovery.sql.
#pragma once

#include <string>
#include <vector>

#include "cli/queue_db/registration.hpp"

namespace ql3::cli::watch {

// Every function throws StoreError.

// Sets SourceName::recovery for those of the sources that the wrappers recover.
void find_recovery_by_wrappers(Connection& queue, std::vector<SourceName>& sources);

// The registered sources that the wrappers recover, or the one of this kind.
std::vector<SourceName> sources_of_wrappers(Connection& queue, const Parameter& kind = {});

// Waits for a check that is running. No wrapper starts another one afterwards.
void take_from_wrappers(Connection& queue, const SourceName& source);

}  // namespace ql3::cli::watch
