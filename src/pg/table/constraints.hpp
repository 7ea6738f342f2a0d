// CHECK and NOT NULL constraints of ql3's tables, compiled once per session. The executor would parse and plan them
// again in every call, which costs more than writing a small batch.
#pragma once

#include "pg/server/server.hpp"

extern "C" {
#include "executor/executor.h"
}

namespace ql3::pg {

// Has the effect of ExecConstraints(), and raises the same errors. REQUIRES: inside a leaf.
void enforce_constraints(ResultRelInfo* target, TupleTableSlot* row, EState* estate);

}  // namespace ql3::pg
