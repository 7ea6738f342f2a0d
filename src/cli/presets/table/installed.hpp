// Stores a job table's description with its installation, and finds such installations.
#pragma once

#include <vector>

#include <nlohmann/json_fwd.hpp>

#include "cli/presets/queue.hpp"

namespace ql3::cli::presets {

nlohmann::json table_as_json(const JobTable& table);

// Throws nlohmann::json::exception if `stored` is not from installation_comment().
Settings settings_from_json(const nlohmann::json& stored);

// The tables that were attached with --table or by a declaration. One whose table is gone has no
// owner.
std::vector<Queue> attached_tables(Connection& connection);

}  // namespace ql3::cli::presets
