// Fills in and runs the SQL files that the build embeds.
#pragma once

#include <map>
#include <string>
#include <string_view>

#include "client/connection.hpp"

namespace ql3::cli::watch {

using ScriptValues = std::map<std::string, std::string, std::less<>>;

// Replaces each @name@ with its value, which must be quoted already.
std::string fill_script(std::string_view text, const ScriptValues& values);

// Runs the statements in one transaction that finds only built-in functions and operators.
Result query_pinned(Connection& connection, const std::string& statements);

// The rest of the transaction runs as this role. Empty for an empty name.
std::string set_local_role(const std::string& role);

// An expression of type text[] with the parts of a name that sql_identifier() has quoted.
std::string name_parts(std::string_view quoted);

}  // namespace ql3::cli::watch
