// Connecting to the primary with a login that may be read-only.
#pragma once

#include "client/connection.hpp"

namespace ql3::input {

// The same options, for a connection that only reads but must not reach a standby. Unlike
// read_write, it accepts a role with default_transaction_read_only, except with libpq 13.
// A writable host is preferred to a former primary; see may_be_on_former_primary().
// Throws StoreError (invalid) like Connection.
ConnectionOptions reading_the_primary(ConnectionOptions options);

}  // namespace ql3::input
