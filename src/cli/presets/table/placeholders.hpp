// The SQL that the files in src/cli/presets/sql take from a job table's options and key.
#pragma once

#include <string>

#include "cli/presets/table/job_table.hpp"
#include "cli/presets/template.hpp"

namespace ql3::cli::presets {

// `name` is the table's and `functions` the start of the names of ql3's functions, both qualified
// and quoted. Throws OptionError.
ScriptValues table_placeholders(const JobTable& table, const std::string& name,
                                const std::string& functions);

// Those that ql3 doctor needs for a library's table that is not attached yet.
ScriptValues declared_placeholders(const TableOptions& options);

// The names in --ignore-columns. Throws OptionError.
std::vector<std::string> ignored_columns(const TableOptions& options);

}  // namespace ql3::cli::presets
