// The index that a source lacks, as statements that are safe to run on a table in use.
#pragma once

#include "pg/source/index.hpp"

namespace ql3::pg {

// The parts of a query's WHERE clause that suit a partial index on `table`, which is its range table entry `entry`.
// Null if there is none. REQUIRES: inside a leaf.
const char* index_predicate(Oid table, int entry, Node* condition);

// Complete sentences. REQUIRES: `lost_at` is that column of `relation`, and is not indexed.
const char* index_advice(Oid relation, const column_origin& lost_at);

}  // namespace ql3::pg
