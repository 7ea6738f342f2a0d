// The setting ql3.testing, which must not reach a production server.
#pragma once

#include <vector>

#include "cli/findings/finding.hpp"
#include "client/connection.hpp"

namespace ql3::cli::findings {

std::vector<Finding> examine_test_server(Connection& control);

}  // namespace ql3::cli::findings
