// The CHECK and NOT NULL constraints and the index predicates of ql3's tables, compiled once per session. The executor
// would parse and plan them again in every call, which costs more than writing a small batch.
#pragma once

#include "pg/server/server.hpp"

extern "C" {
#include "executor/executor.h"
}

namespace ql3::pg {

// Has the effect of ExecConstraints(), and raises the same errors. REQUIRES: inside a leaf.
void enforce_constraints(ResultRelInfo* target, TupleTableSlot* row, EState* estate);

// Gives the target's partial indexes their compiled predicates. The next call of either function may free those, so
// call this last before each write. REQUIRES: inside a leaf, and the table has constraints.
void supply_index_predicates(ResultRelInfo* target);

}  // namespace ql3::pg
