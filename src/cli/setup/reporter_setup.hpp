// The setup at the start of ql3 watch --report-only.
#pragma once

#include <optional>
#include <vector>

#include "cli/setup/setup.hpp"

namespace ql3::cli::watch {

// Returns the sources that are set up, or nothing after --dry-run or a refusal. A queue that is
// new, outdated or damaged is left to the findings, unless --yes can set it up.
std::optional<std::vector<SourceName>> set_up_reporter(SetupRequest request);

}  // namespace ql3::cli::watch
