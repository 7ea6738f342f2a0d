// The condition of a partial index for a view.
#pragma once

#include "pg/server/boundary.hpp"

namespace ql3::pg {

// The parts of a query's WHERE clause that suit a partial index on `table`, which is its range table entry `entry`.
// Null if there is none. REQUIRES: inside a leaf.
const char* index_predicate(Oid table, int entry, Node* condition);

}  // namespace ql3::pg
