// Small files that users name on the command line.
#pragma once

#include <string>

namespace ql3::input {

// Reads a bearer token of at most 64 KiB, without a BOM or surrounding white space. Throws
// std::invalid_argument. The message contains neither the content nor `path`, which is the token
// itself when a user passes that by mistake.
std::string read_token_file(const std::string& path);

// Explains why the #! line of a script cannot work: CRLF line ends, a BOM or a missing interpreter.
// Empty if there is no such problem. `program` is looked up in PATH unless it contains a slash.
std::string describe_script_problem(const std::string& program);

}  // namespace ql3::input
