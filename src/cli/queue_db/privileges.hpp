// Without the extension, a view and a transition run with the privileges of the login. So the login
// must have none that their owner lacks.
#pragma once

#include <string>

#include "cli/queue_db/registration.hpp"

namespace ql3::cli::watch {

// Why this login must not run code of that role, or an empty string.
std::string login_obstacle(Connection& queue, const std::string& owner);

// Throws StoreError if there is such an obstacle for the owner of the view or of the transition.
void require_safe_login(Connection& queue, const SourceName& source);

}  // namespace ql3::cli::watch
