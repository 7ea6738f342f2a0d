// Fills in and runs the SQL files that the build embeds.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "cli/presets/template.hpp"
#include "client/connection.hpp"

namespace ql3::cli::watch {

using presets::fill_script;
using presets::ScriptValues;

// Runs the statements in one transaction that finds only built-in functions and operators.
Result query_pinned(Connection& connection, const std::string& statements);

// The rest of the transaction runs as this role. Empty for an empty name.
std::string set_local_role(const std::string& role);

// The same name without the U& form, which parse_ident() and to_regclass() do not know.
std::string without_escapes(std::string_view quoted);

// An expression of type text[] with the parts of a name that sql_identifier() has quoted.
std::string name_parts(std::string_view quoted);

struct OwnersQuery {
  std::string owner;  // the role that runs it
  std::string text;
};

struct QueryRow {
  std::size_t query = 0;  // its position
  std::vector<std::string> fields;
};

// Runs queries that have the same columns, such as one for each tenant, in a few statements. The
// rows are ordered by their query, and then by their first column.
std::vector<QueryRow> query_each(Connection& connection, const std::vector<OwnersQuery>& queries,
                                 int columns);

}  // namespace ql3::cli::watch
