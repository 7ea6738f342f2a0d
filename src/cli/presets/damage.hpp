// Finds what migrations and schema tools have done to an installed preset. Reads only the system
// catalogs, so it works for any role, and also when the preset's own check is gone.
#pragma once

#include <string>

#include "cli/presets/queue.hpp"
#include "client/connection.hpp"

namespace ql3::cli::presets {

// The first fault that attaching again would repair, or "". Other revisions are not examined.
std::string find_damage(Connection& connection, const Queue& queue);

// The part of that which the preset's own check does not cover.
std::string find_drift(Connection& connection, const Queue& queue);

}  // namespace ql3::cli::presets
