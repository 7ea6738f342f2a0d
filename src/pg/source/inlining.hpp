// Looks into the SQL functions that the planner would inline. A source uses such a function to name a table's columns
// without a dependency that blocks migrations.
#pragma once

#include "pg/server/boundary.hpp"

extern "C" {
#include "nodes/parsenodes.h"
}

namespace ql3::pg {

// The rewritten query behind a function in FROM, or nullptr if the planner would call it instead. Parsing can run code,
// such as a domain's constraint. REQUIRES: inside a leaf; the current user is the source's owner.
Query* inlined_query(RangeTblEntry* entry);

}  // namespace ql3::pg
