// The remedy for a setting that the application may rely on, and that ql3 cannot work under.
#pragma once

#include "pg/server/boundary.hpp"

namespace ql3::pg {

// Sentences with the statements that create a member of the session's role, for which `setting` has `value`.
// `value` is an SQL constant.
std::string_view separate_role_remedy(std::string_view setting, std::string_view value);

}  // namespace ql3::pg
