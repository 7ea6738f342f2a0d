// Which queues a request for a setup concerns.
#pragma once

#include <span>
#include <vector>

#include "cli/setup/setup.hpp"

namespace ql3::cli::watch {

// Throws std::invalid_argument if its options do not fit together.
void check_selection(const SetupRequest& request);

// Whether it names or describes a single table, which need not be a detected queue.
bool selects_one_table(const SetupRequest& request);

// That table as it is installed, or else as it would be.
presets::Queue selected_table(const std::vector<presets::Queue>& known,
                              const SetupRequest& request);

// Those of the detected queues that --kind, --preset and --schema select. With --preset, a kind
// that no queue has becomes the name of a new one.
std::vector<presets::Queue> selected_queues(std::vector<presets::Queue> detected,
                                            const SetupRequest& request);

// Whether the queue's whole schema is gone, while another tenant's is in place, and the request
// does not name it. An application can delete a tenant at any time, and its next deploy must not
// fail.
bool is_dropped_tenant(Connection& connection, std::span<const presets::Queue> known,
                       const presets::Queue& queue, const SetupRequest& request);

// Removes the queues of a library that an unattended setup must not add beside the owner's other
// queues, and says so. An operator may have detached it, because its jobs must not run twice.
void drop_unnamed_libraries(std::vector<presets::Queue>& selected,
                            std::span<const presets::Queue> known,
                            std::span<const SourceName> registered, const SetupRequest& request);

// Rejects an option that only one queue can have, and warns if another would change several.
void check_reach(const std::vector<presets::Queue>& queues, const SetupRequest& request);

}  // namespace ql3::cli::watch
