// A transition does not get the application's search_path, and neither do the triggers that it fires.
#pragma once

#include "pg/server/boundary.hpp"

namespace ql3::pg {

// If `raised` is about a name that was not found, adds the search path of the transition `function` to its message.
void explain_unknown_name(ErrorData* raised, Oid function);

}  // namespace ql3::pg
