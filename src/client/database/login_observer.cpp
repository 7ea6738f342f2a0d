#include "client/database/login_observer.hpp"

#include <utility>

#include "client/database/failure_words.hpp"

namespace ql3 {

namespace {

LoginObserver& login_observer() {
  static LoginObserver observer;
  return observer;
}

}  // namespace

bool is_login_rejection(const StoreError& error) {
  return error.word() == failure_word::credentials;
}

void observe_logins(LoginObserver observer) { login_observer() = std::move(observer); }

void report_login(const std::string& dsn, bool was_rejected) {
  if (login_observer()) login_observer()(dsn, was_rejected);
}

}  // namespace ql3
