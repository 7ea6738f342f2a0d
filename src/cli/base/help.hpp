// The form of --help, "ql3 help COMMAND", and the errors of a command line.
#pragma once

#include <span>
#include <string>
#include <vector>

#include <CLI/CLI.hpp>

namespace ql3::cli {

// Call this before any subcommand is added, because subcommands inherit the format.
void use_readable_help(CLI::App& program);

// Prints the help that "ql3 help WORDS" asks for. Throws CLI::ParseError for an unknown command.
void print_help_for(const CLI::App& program, const std::vector<std::string>& words);

// Throws CLI::ValidationError if the shell split an unquoted --dsn value that has a password. The
// pieces would otherwise become positional arguments, which commands print and store.
void reject_split_dsn(std::span<const std::string> arguments);

std::string describe_usage_error(const CLI::App& program, const CLI::ParseError& error);

std::string describe_unknown_command(const CLI::App& program, const std::string& word);

}  // namespace ql3::cli
