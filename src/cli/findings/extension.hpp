// Findings about the extension itself, and about its supervisors.
#pragma once

#include "cli/findings/finding.hpp"

namespace ql3::cli::findings {

// Throws StoreError.
std::vector<Finding> examine_extension(Connection& control, const oncall::Overview& overview,
                                       bool covers_setup);

}  // namespace ql3::cli::findings
