// Messages for command lines that cannot be parsed. CLI11's own would quote passwords.
#pragma once

#include <span>
#include <string>

#include <CLI/CLI.hpp>

namespace ql3::cli {

// Throws CLI::ValidationError if the shell split an unquoted --dsn value that has a password. The
// pieces would otherwise become positional arguments, which commands print and store.
void reject_split_dsn(std::span<const std::string> arguments);

std::string describe_usage_error(const CLI::App& program, const CLI::ParseError& error);

std::string describe_unknown_command(const CLI::App& program, const std::string& word);

}  // namespace ql3::cli
