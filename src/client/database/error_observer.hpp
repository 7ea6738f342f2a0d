// Lets a program see the failed statements of all its connections, before their callers do.
#pragma once

#include <functional>
#include <string>

#include "client/store_error.hpp"

namespace ql3 {

// It runs on the thread of the statement, and may name the error's origin.
using ErrorObserver = std::function<void(const std::string& dsn, StoreError& error)>;

// For the whole process. Set it before a second thread connects.
inline ErrorObserver& error_observer() {
  static ErrorObserver observer = [](const std::string&, StoreError&) {};
  return observer;
}

}  // namespace ql3
