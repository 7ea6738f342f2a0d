// Tells an outage, which a frozen worker waits out, from a server or pooler that responds but lets
// no renewal through. The frozen worker may itself be the cause of that, or only a restart cures
// it.
#pragma once

#include <string>
#include <string_view>

#include "client/connection.hpp"
#include "client/store_error.hpp"

namespace ql3::cli::wrapper {

// The value that libpq takes from the connection string or the environment; empty if none.
std::string connection_setting(const ConnectionOptions& database, std::string_view keyword);

// A switchover can leave sessions open on a server that has become read-only.
bool is_read_only_failure(const StoreError& error);
bool is_rejected_login(const StoreError& error);
// Whether the error concerns the connection or the whole server, and not one statement.
bool is_connection_failure(const StoreError& error);

// What the user can do about `error`, or empty if it is an outage. It may try to connect.
std::string remedy_unless_outage(const StoreError& error, const ConnectionOptions& database,
                                 bool is_pooled);

}  // namespace ql3::cli::wrapper
