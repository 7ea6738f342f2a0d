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
                           const char* client_encoding);

}  // namespace ql3
