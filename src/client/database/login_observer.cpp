#include "client/database/login_observer.hpp"

#include <algorithm>
#include <string_view>
#include <utility>

namespace ql3 {

namespace {

LoginObserver& login_observer() {
  static LoginObserver observer;
  return observer;
}

}  // namespace

// A failed connection has no SQLSTATE. These are the phrases of open_libpq().
bool is_login_rejection(const StoreError& error) {
  const auto phrases = {"authentication failed", "a password is needed", "may not log in"};
  return error.code() == StoreCode::unreachable &&
         std::any_of(phrases.begin(), phrases.end(), [&](const char* phrase) {
           return std::string_view(error.what()).ends_with(phrase);
         });
}

void observe_logins(LoginObserver observer) { login_observer() = std::move(observer); }

void report_login(const std::string& dsn, bool was_rejected) {
  if (login_observer()) login_observer()(dsn, was_rejected);
}

}  // namespace ql3
