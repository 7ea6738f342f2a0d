// A connection to the queue's database. This folder reads the jobs of a database that has no
// extension, for the operator's commands and for "ql3 watch".
#pragma once

#include <functional>
#include <mutex>
#include <optional>
#include <span>
#include <string>

#include "cli/queue_db/scope.hpp"
#include "cli/queue_db/recurring.hpp"
#include "client/base/retry.hpp"
#include "client/connection.hpp"
#include "client/store_error.hpp"

namespace ql3::cli::watch {

inline constexpr Clock::Length remote_call_limit = std::chrono::seconds(5);

// Each call is one transaction with pinned settings and one round trip, also through a pooler.
// Thread rule: any thread.
class Remote {
 public:
  explicit Remote(ConnectionOptions options)
      : may_write_(options.read_write), connection_(std::move(options)) {}

  // Returns the rows of the last SELECT. Throws StoreError, also on a standby, and with
  // read_write in any read-only session.
  Result call(const Scope& scope, const std::string& statements,
              Clock::Length limit = remote_call_limit);
  Result call(const Scope& scope, const Recurring& statements);

  // See Connection. Other calls wait for await_notification().
  void listen(const std::string& channel);
  bool await_notification(Clock::Time until, std::stop_token stop);

 private:
  Result attempt(const std::function<Result()>& work);
  Result run(const Scope& scope, const std::string& script,
             Clock::Length limit = remote_call_limit);
  std::optional<Result> run_prepared(const Scope& scope, const Recurring& statements);

  const bool may_write_;
  std::mutex mutex_;
  Connection connection_;
  KeptPlans plans_;
  // After a failed connection, calls repeat its error until it is time for the next attempt.
  std::optional<StoreError> refusal_;
  Clock::Time next_attempt_;
  Backoff backoff_;
};

std::string array_literal(std::span<const std::string> elements);

// The server's own message, if there is one.
std::string failure_reason(const std::exception& error);

}  // namespace ql3::cli::watch
