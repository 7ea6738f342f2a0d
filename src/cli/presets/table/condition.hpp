// The condition of --running. It runs in a trigger, with the owner's privileges and the worker's
// search path, and its value must change only when the row does. So it may only compare columns
// with constants.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "cli/presets/table/job_table.hpp"

namespace ql3::cli::presets {

// The condition with every operator qualified, and every column qualified by `row` unless that is
// empty. Throws OptionError.
std::string qualified_condition(std::string_view text, const std::vector<TableColumn>& columns,
                                std::string_view row);

// The column as `row` has it.
std::string column_of(std::string_view row, const TableColumn& column);

std::string qualified_operator(std::string_view schema, std::string_view symbol);

}  // namespace ql3::cli::presets
