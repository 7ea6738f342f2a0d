// What the setup sees in a table that has no options yet. Only the application's code shows what
// a status means, so this states facts, and suggests no value.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "cli/presets/table/catalog.hpp"

namespace ql3::cli::presets {

// Lines with the table's states and references, and then the two forms of "ql3 COMMAND --table".
std::vector<std::string> survey_table(const ConnectionOptions& database, const TableName& table,
                                      std::string_view command);

// One line for each table that looks like a job table, with the command that surveys it.
std::vector<std::string> likely_job_tables(const ConnectionOptions& database,
                                           std::string_view command);

}  // namespace ql3::cli::presets
