// Whether the supervisors keep up with the checks that are due.
#pragma once

#include "cli/findings/finding.hpp"

namespace ql3::cli::findings {

// Throws StoreError.
std::vector<Finding> examine_overdue_checks(Connection& control, const oncall::Overview& overview);

}  // namespace ql3::cli::findings
