// Notices row security that hides rows of a source from its owner.
#pragma once

#include "pg/server/statement.hpp"

namespace ql3::pg {

// A table whose row security decides what the plan's last run saw; or none. REQUIRES: the current user ran the plan.
Oid table_with_policy(SPIPlanPtr plan);

}  // namespace ql3::pg
