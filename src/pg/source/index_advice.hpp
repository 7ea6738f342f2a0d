// The index that a source lacks, as statements that are safe to run on a table in use.
#pragma once

#include "pg/source/index.hpp"

namespace ql3::pg {

// Complete sentences. REQUIRES: `lost_at` is that column of `relation`, and is not indexed.
const char* index_advice(Oid relation, const column_origin& lost_at);

}  // namespace ql3::pg
