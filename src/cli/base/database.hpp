// Chooses the database when the command line does not name one. See docs/6-reference/cli.md.
#pragma once

#include <string>

#include "cli/base/command.hpp"

namespace ql3::cli {

// Adds --dsn, which defaults to QL3_DSN, then DATABASE_URL, then libpq's default. Not for commands
// of version 1.0, which must keep their database, nor for commands that send or change dispatches.
CLI::Option* add_dsn_option(CLI::App& app, std::string& into);

// The commands differ in whether they prefer DATABASE_URL or libpq's default, so a change could
// reach another database than the one that was examined. Returns why this command must refuse, or
// an empty string.
std::string two_databases_fault(const CLI::App& command, DatabaseUrl use);

// For the recovery commands of version 1.0: sets --dsn to DATABASE_URL if nothing else is
// configured and libpq's default connection fails. An operator's command also does if that database
// has no ql3. main() calls it with the parsed subcommand.
void apply_database_url_fallback(CLI::App& command, DatabaseUrl use);

// Calls set_database_in_use(), after that fallback and before any routing to a private server.
void note_database_in_use(const CLI::App& command, DatabaseUrl use);

}  // namespace ql3::cli
