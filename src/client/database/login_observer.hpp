// Lets a program notice that a password has been rotated, whichever connection finds it out.
#pragma once

#include <functional>
#include <string>

#include "client/store_error.hpp"

namespace ql3 {

// Whether the server was reached, and rejected the role or its password.
bool is_login_rejection(const StoreError& error);

// It is called after every attempt to connect, on the thread of that attempt.
using LoginObserver = std::function<void(const std::string& dsn, bool was_rejected)>;

// For the whole process. Call it before a second thread connects.
void observe_logins(LoginObserver observer);

void report_login(const std::string& dsn, bool was_rejected);

}  // namespace ql3
