// Findings about the queues that an examination leaves out.
#pragma once

#include <span>

#include <string>
#include <vector>

#include "cli/findings/finding.hpp"
#include "cli/oncall/inspect/reader.hpp"
#include "client/store_error.hpp"

namespace ql3::cli::findings {

// `has_registered_queue`: the database has a queue with a watcher, a supervisor or wrappers.
Finding not_set_up_finding(inspect::QueueReader& reader, const presets::Queue& queue,
                           bool has_registered_queue);
// `has_table` says that a supported queue was found, but is not set up. `unsupported` is the result
// of find_unsupported_table().
Finding no_queue_finding(bool has_table, const std::string& unsupported);
// For that result beside other queues.
Finding unsupported_finding(const std::string& unsupported);

// For the `error` with which `what` could not be read. `queue` may be null.
Finding unreadable_finding(const presets::Queue* queue, const char* what, const StoreError& error);
// For a queue that may be attached to an extension that is closed to this login.
Finding closed_queue_finding(const presets::Queue& queue);
Finding unreported_queue_finding(const presets::Queue& queue);
Finding other_owner_finding(const presets::Queue& queue);
// `obstacle` tells why this login cannot read that registry.
Finding other_registry_finding(const std::string& obstacle, bool is_expected);

// Whether the queue is not set up, while that of the same library in another schema is.
bool is_new_tenant(const presets::Queue& queue, std::span<const presets::Queue> all);
Finding new_tenant_finding(const presets::Queue& queue);

// Tables that look like one that is set up with --table, in other schemas. Only the user can tell
// a new tenant's table from a backup, so they are warnings.
// Those that have a running row, or cannot be read. Throws StoreError.
std::vector<Finding> examine_other_tenants(inspect::QueueReader& reader, bool skips_other_owners);

}  // namespace ql3::cli::findings
