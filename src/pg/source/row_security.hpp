// Notices row security that hides rows of a source from its owner.
#pragma once

#include "pg/server/statement.hpp"
#include "pg/source/sources.hpp"

namespace ql3::pg {

// A table whose row security decides what the plan's last run saw; or none. REQUIRES: the current user ran the plan.
Oid table_with_policy(SPIPlanPtr plan);

// How the source can see all rows of `table`, whose name is quoted, while the policies still bind the application.
// REQUIRES: inside a leaf.
const char* row_security_advice(const source& from, const char* table_schema, const char* table);

}  // namespace ql3::pg
