// Finds mistakes in the options of --table that the server would accept, or would report with a
// misleading cause.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "cli/presets/queue.hpp"

namespace ql3::cli::presets {

// Stands for a value that the user must decide. An option that contains it is rejected.
inline constexpr std::string_view edit_marker = "EDIT_ME";

// Throws OptionError for an unedited template, and for UPDATE, SET or WHERE in an option.
void reject_stray_words(const TableOptions& options);

// Why `name` is no column, if that is because a column with capitals was not quoted. Otherwise "".
std::string missing_quotes(const std::string& name, const std::vector<std::string>& columns);

// A sentence for each option that the others keep from ever taking effect.
std::vector<std::string> idle_options(const Settings& settings, const TableOptions& options);

// A constant that an option compares with a column, or assigns to it.
struct ColumnValue {
  std::string column;
  std::string sql;
};

std::vector<ColumnValue> compared_values(std::string_view option, const std::string& text);
// These include DEFAULT, and the results of a CASE.
std::vector<ColumnValue> assigned_values(std::string_view option, const std::string& text);

}  // namespace ql3::cli::presets
