// What a person can do about an error.
#pragma once

#include <string>

#include "client/store_error.hpp"

namespace ql3::cli {

// What was asked for, so that a hint fits the case.
struct Invocation {
  std::string command;
  bool is_dispatch = false;
  std::string database_setting;  // such as "--dsn"; empty if libpq's defaults name the database
};

// Call this once, before any thread starts.
void set_invocation(Invocation invocation);

// Whether a statement failed because the database has no ql3 extension.
bool lacks_extension(const StoreError& error);

// The server's own hint, else ours; empty where neither has one.
std::string hint_for(const StoreError& error);

// Logs the error that ends a command. On a terminal, its cause comes first, and there is no code.
// Without `quotes_server`, a log omits the server's text, which may name the caller's objects.
void log_failure(const StoreError& error, bool quotes_server = true);

// Whether this subcommand fails in the default setup. All those on dispatches do too.
bool needs_extension(std::string_view command);

}  // namespace ql3::cli
