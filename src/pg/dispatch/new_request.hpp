// Request uids that are bound to the lineage of a promoted server. No earlier lineage can have sent such a request, so
// the commits that the promotion may have lost do not concern it.
#pragma once

#include "pg/dispatch/lineage.hpp"

namespace ql3::pg {

// ql3_new_request.
Datum new_request(FunctionCallInfo fcinfo);

// Why this request is halted. A bound uid passes only the halt of its own promotion, and is refused by every server
// that does not have its lineage.
std::optional<halt_reason> halted(const live_lineage& live, std::string_view request_uid);

}  // namespace ql3::pg
