// Suggests the options of --table. A guess is only ever printed.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "cli/presets/table/catalog.hpp"

namespace ql3::cli::presets {

// "ql3 COMMAND --table ... --running ... --requeue ...", if the table shows what a waiting row
// looks like and the command restores all of it. Without waiting rows, it may have --fail instead.
// The conditions that the user must check precede it. After a doubt, it is only a template.
std::string guess_command(const ConnectionOptions& database, const TableName& table,
                          std::string_view command);

// Such a command for each table that looks like a job table, up to ten.
std::vector<std::string> guess_commands(const ConnectionOptions& database,
                                        std::string_view command);

}  // namespace ql3::cli::presets
