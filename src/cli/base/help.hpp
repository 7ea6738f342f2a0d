// The form of --help, and "ql3 help COMMAND".
#pragma once

#include <string>
#include <vector>

#include <CLI/CLI.hpp>

namespace ql3::cli {

// Call this before any subcommand is added, because subcommands inherit the format.
void use_readable_help(CLI::App& program);

// Prints the help that "ql3 help WORDS" asks for. Throws CLI::ParseError for an unknown command.
void print_help_for(const CLI::App& program, const std::vector<std::string>& words);

}  // namespace ql3::cli
