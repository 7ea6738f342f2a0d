// Which files of queues/ make up a preset, and in which order they run.
#pragma once

#include <string>

#include "cli/presets/preset.hpp"
#include "cli/presets/sql_files.hpp"

namespace ql3::cli::presets {

// The adapter of --table.
inline constexpr const char* table_adapter = "common/table";

// Only ADAPTER.sql, and what the form's folder has under that name.
SqlFiles adapter_files(const std::string& adapter, Form form);

// Those two among the common files and the generated ones.
SqlFiles installed_files(const std::string& adapter, Form form);

}  // namespace ql3::cli::presets
