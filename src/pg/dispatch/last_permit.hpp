// The latest permission to call, kept in a file beside the tables: pg_resetwal (or a disk that lied) takes commits back
// that were answered, under the same system identifier and timeline. Then the file names what the tables don't know.
#pragma once

#include "pg/dispatch/attempt_row.hpp"

namespace ql3::pg {

// Written when the running transaction has committed; a session writes once between two checkpoints.
void remember_permit(const item_name& name, const unsigned char* token_digest);

// "request / item" of a permission that was given and is gone; absent when there is none.
std::optional<std::string_view> lost_permit(const uuid_value& installation);

// Before the tombstones of a request are removed.
void forget_permit(std::string_view request_uid);
// Before all dispatches of a test database are removed.
void forget_last_permit();

// Called once from _PG_init.
void watch_permits();

}  // namespace ql3::pg
