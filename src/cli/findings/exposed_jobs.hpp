// Whether ql3's tables and views show a role the jobs that row security hides from it.
#pragma once

#include <optional>
#include <span>

#include "cli/findings/finding.hpp"
#include "cli/presets/queue.hpp"
#include "cli/queue_db/registration.hpp"
#include "client/connection.hpp"

namespace ql3::cli::findings {

// One remedy for all roles and queues. Reads only the system catalogs.
std::optional<Finding> find_exposed_jobs(Connection& connection,
                                         std::span<const presets::Queue> queues,
                                         std::span<const watch::SourceName> sources);

}  // namespace ql3::cli::findings
