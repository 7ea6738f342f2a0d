// The database that this command works on. Each printed command must reach the same one, although
// the shell's QL3_DSN or DATABASE_URL may name another.
#pragma once

#include <string>
#include <string_view>

namespace ql3::cli {

// `dsn` is as the user gave it, and empty for libpq's default. Call this before any thread starts.
void set_database_in_use(std::string dsn);
std::string dsn_in_use();

std::string quoted_for_shell(std::string_view text);
// The same with double quotes where they are safe, so that the reader can add a string literal.
std::string sql_for_shell(std::string_view text);

// " --dsn VALUE" for a printed command, or an empty string if the environment selects the database.
// It names a variable only if that holds the connection string.
std::string printed_dsn_option(std::string_view subcommand, const std::string& dsn);
// The same for the database in use.
std::string printed_dsn_option(std::string_view subcommand);

// See place_of_dsn().
std::string place_in_use();

// A command that changes something names that place once: in its prompt, or else in its log.
void set_place_unnamed(bool is_unnamed);
void log_place_if_unnamed();

}  // namespace ql3::cli
