// How to change a setting at the place that it comes from. A change anywhere else is overridden, or reaches too far.
#pragma once

#include "pg/server/boundary.hpp"

namespace ql3::pg {

// Whether an application can depend on the present value, so that only ql3's callers may get another one.
enum class changed_for { everyone, callers_only };

// `value` is an SQL constant. REQUIRES: inside a session.
std::string_view setting_remedy(std::string_view setting, std::string_view value, changed_for whom);

// Whether the value belongs to this session's role or connection, and not to the server or the database.
bool is_set_for_this_login(std::string_view setting);

}  // namespace ql3::pg
