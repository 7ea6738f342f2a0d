// Opens a libpq connection, and reports a failure without hosts, users or passwords.
#pragma once

#include <memory>

#include <libpq-fe.h>

#include "client/connection.hpp"

namespace ql3 {

using LibpqConnection = std::unique_ptr<PGconn, decltype(&PQfinish)>;

// Returns a nonblocking connection, or throws StoreError. `options` receives the server's notices,
// so it must outlive the connection.
LibpqConnection open_libpq(ConnectionOptions& options, Clock::Length limit,
                           const char* client_encoding, bool needs_writes);

// After a logical switchover, the former primary is read-only, but no standby. This is true for a
// connection that has asked for a primary, unless its session is known to be writable.
bool may_be_on_former_primary(PGconn* connection);

// Whether the session is read-only by a setting of its server or database, and not of its login.
inline constexpr const char* is_read_only_server_query =
    "SELECT setting = 'on' AND source NOT IN ('user', 'database user', 'client', 'session')"
    " FROM pg_catalog.pg_settings WHERE name = 'default_transaction_read_only'";

bool lists_several_hosts(PGconn* connection);

// Connects to a writable host. Without one, it connects to the read-only server that the options
// select, unless they list several hosts.
LibpqConnection open_preferring_writes(ConnectionOptions& options, Clock::Length limit,
                                       const char* client_encoding, bool has_several_hosts);

}  // namespace ql3
