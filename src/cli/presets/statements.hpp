// The statements of --then and --then-failed.
#pragma once

#include <string>
#include <vector>

#include "cli/presets/queue.hpp"
#include "cli/presets/template.hpp"

namespace ql3::cli::presets {

// The options among those two that are set.
std::vector<std::string> statement_options(const Settings& settings);

// `table` is the job table's name and `functions` the start of the names of ql3's functions, both
// qualified and quoted. Throws OptionError.
ScriptValues statement_placeholders(const Queue& queue, const std::string& table,
                                    const std::string& functions);

// Whether this session has its search path from its login or its connection options, so that a
// wrapper's may differ. Throws StoreError.
bool has_own_search_path(Connection& connection);

}  // namespace ql3::cli::presets
