// Damage that repeating the setup does not repair, because something else must happen first.
#pragma once

#include <optional>

#include "cli/findings/finding.hpp"
#include "cli/oncall/inspect/reader.hpp"

namespace ql3::cli::findings {

// A change of owner, forced row security, an option of --table that names a missing column, or a
// --running that cannot be planned. The finding is only a warning if recovery continues. It covers
// presets of every revision. Throws StoreError.
std::optional<Finding> find_repair_obstacle(inspect::QueueReader& reader,
                                            const presets::Queue& queue);

}  // namespace ql3::cli::findings
