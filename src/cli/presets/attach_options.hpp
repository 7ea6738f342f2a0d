// The options that ql3 attach and ql3 watch share.
#pragma once

#include "cli/presets/commands.hpp"

namespace ql3::cli::presets {

// Adds --table and its options, --max-deaths and --max-runtime. Returns --table.
CLI::Option* add_queue_options(CLI::App& app, AttachRequest& into);

CLI::Option* add_queue_schema(CLI::App& app, std::string& into);
void add_lock_limits(CLI::App& app, LockLimits& into);

}  // namespace ql3::cli::presets
