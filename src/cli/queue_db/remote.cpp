#include "cli/queue_db/remote.hpp"

#include <utility>

#include "cli/presets/quoting.hpp"

namespace ql3::cli::watch {

namespace {

// With row_security off, a policy that could hide jobs raises an error instead.
constexpr const char* remote_call_start =
    "SET TRANSACTION ISOLATION LEVEL READ COMMITTED;"
    "SET LOCAL search_path = pg_catalog, pg_temp; SET LOCAL row_security = off;"
    "SET LOCAL lock_timeout = '100ms'; SET LOCAL jit = off;"
    // Side tables that were analyzed while empty would get a quadratic plan.
    "SET LOCAL enable_material = off;"
    "SET LOCAL TimeZone = 'UTC'; SET LOCAL DateStyle = 'ISO, YMD';"
    "SET LOCAL IntervalStyle = postgres;";
constexpr const char* require_writable_session =
    "DO $$ BEGIN IF current_setting('transaction_read_only') = 'on' THEN"
    " RAISE read_only_sql_transaction; END IF; END $$;";
// A login for monitoring may be read-only.
constexpr const char* require_primary_session =
    "DO $$ BEGIN IF pg_is_in_recovery() THEN RAISE read_only_sql_transaction; END IF; END $$;";

bool is_refused_connection(const StoreError& error) {
  constexpr std::string_view too_many_connections = "53300";
  const bool is_full = error.code() == StoreCode::exhausted &&
                       (error.sqlstate().empty() || error.sqlstate() == too_many_connections);
  return is_full || error.code() == StoreCode::unreachable ||
         (error.code() == StoreCode::shutting_down && error.sqlstate().empty());
}

}  // namespace

// An error of a statement keeps the session: after a password has changed, no new one can be had.
Result Remote::attempt(const std::function<Result()>& work) {
  const std::lock_guard lock(mutex_);
  if (refusal_ && BootClock::now() < next_attempt_) throw StoreError(*refusal_);
  if (!std::exchange(refusal_, std::nullopt)) backoff_ = {};
  try {
    return work();
  } catch (const StoreError& error) {
    // Otherwise each of up to 256 kinds would try for itself, while the server is full or starting.
    if (is_refused_connection(error)) {
      refusal_ = error;
      next_attempt_ = BootClock::now() + backoff_.next();
    }
    if (error.code() == StoreCode::lost_reply && error.sqlstate().empty()) {
      throw StoreError(StoreCode::lost_reply, "the queue's database did not respond");
    }
    if (error.sqlstate() != "25006") throw;
    connection_.drop();  // the next call may find a new primary
    throw StoreError(StoreCode::read_only, "the queue's database is read-only");
  }
}

Result Remote::run(const Scope& scope, const std::string& script, Clock::Length limit) {
  const std::string check = may_write_ ? require_writable_session : require_primary_session;
  const auto seconds = std::chrono::floor<std::chrono::seconds>(limit).count() - 1;
  const std::string timeout = "SET LOCAL statement_timeout = '" + std::to_string(seconds) + "s';";
  return connection_.query_script(remote_call_start + timeout + check + scope.script() + script,
                                  limit);
}

Result Remote::call(const Scope& scope, const std::string& statements, Clock::Length limit) {
  return attempt([&] { return run(scope, statements, limit); });
}

// Returns nullopt if the plain script must run.
std::optional<Result> Remote::run_prepared(const Scope& scope, const Recurring& statements) {
  const std::string script = plans_.script(statements, connection_.own_backend(remote_call_limit));
  if (script.empty()) return std::nullopt;
  const Clock::Time started = BootClock::now();
  try {
    Result rows = run(scope, script);
    plans_.note_run(statements, BootClock::now() - started);
    return rows;
  } catch (const StoreError& error) {
    plans_.forget_session();
    // A proxy that passes the server's process ID on looks like a direct connection. It may still
    // answer an EXECUTE with an error of its own, or by closing the connection.
    if (error.code() == StoreCode::lost_reply || error.sqlstate() == "XX000" ||
        error.sqlstate() == "08P01")
      plans_.suspend();
    // A proxy may reset or replace the session, and a migration may change the type of a result.
    const bool is_unusable = error.sqlstate() == "26000" || error.sqlstate() == "0A000";
    if (!is_unusable && error.code() != StoreCode::cancelled) throw;
    plans_.note_run(statements, BootClock::now() - started, is_unusable);
    if (!is_unusable && !plans_.reuses_plan()) throw;
    return std::nullopt;
  }
}

Result Remote::call(const Scope& scope, const Recurring& statements) {
  return attempt([&] {
    if (std::optional<Result> prepared = run_prepared(scope, statements)) return *prepared;
    const Clock::Time started = BootClock::now();
    Result rows = run(scope, statements.plain_script());
    plans_.note_run(statements, BootClock::now() - started);
    return rows;
  });
}

void Remote::listen(const std::string& channel) {
  const std::lock_guard lock(mutex_);
  if (refusal_) return;
  try {
    connection_.listen(channel, remote_call_limit);
  } catch (const StoreError&) {
    // The call that follows reports the outage.
  }
}

bool Remote::await_notification(Clock::Time until, std::stop_token stop) {
  const std::lock_guard lock(mutex_);
  return connection_.await_notification(until, std::move(stop));
}

std::string array_literal(std::span<const std::string> elements) {
  return presets::sql_literal(array_parameter(elements));
}

std::string failure_reason(const std::exception& error) {
  const auto* const store = dynamic_cast<const StoreError*>(&error);
  if (store == nullptr || store->server().message.empty()) return error.what();
  return store->server().message;
}

}  // namespace ql3::cli::watch
