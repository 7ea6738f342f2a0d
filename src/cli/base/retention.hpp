// The value of prune --older-than.
#pragma once

#include <string>

#include "cli/base/command.hpp"

namespace ql3::cli {

// Validates the value for real and dry runs alike, and returns it as a SQL interval. The option
// also accepts PostgreSQL's other interval formats, and connects to the database to read those.
std::string retention_interval(const std::string& typed, const DatabaseOptions& database);

}  // namespace ql3::cli
