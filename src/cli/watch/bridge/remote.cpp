#include "cli/watch/bridge/remote.hpp"

#include <algorithm>

#include "cli/control/script.hpp"
#include "cli/presets/quoting.hpp"

namespace ql3::cli::watch {

namespace {

constexpr Clock::Length remote_call_limit = std::chrono::seconds(5);
// A provider's proxy can reject logins for a moment while a secret rotates.
constexpr Clock::Length login_patience = std::chrono::seconds(15);

// With row_security off, a policy that could hide jobs raises an error instead.
constexpr const char* remote_call_start =
    "SET TRANSACTION ISOLATION LEVEL READ COMMITTED;"
    "SET LOCAL search_path = pg_catalog, pg_temp; SET LOCAL row_security = off;"
    "SET LOCAL lock_timeout = '100ms'; SET LOCAL statement_timeout = '4s'; SET LOCAL jit = off;"
    // Side tables that were analyzed while empty would get a quadratic plan.
    "SET LOCAL enable_material = off;"
    "SET LOCAL TimeZone = 'UTC'; SET LOCAL DateStyle = 'ISO, YMD';"
    "SET LOCAL IntervalStyle = postgres;"
    "DO $$ BEGIN IF current_setting('transaction_read_only') = 'on' THEN"
    " RAISE read_only_sql_transaction; END IF; END $$;";

}  // namespace

// An error of a statement keeps the session: after a password has changed, no new one can be had.
Result Remote::call(const SourceName& source, const std::string& statements) {
  const std::lock_guard lock(mutex_);
  try {
    Result rows = connection_.query_script(
        remote_call_start + set_local_role(source.owner) + statements, remote_call_limit);
    rejected_since_.reset();
    return rows;
  } catch (const StoreError& error) {
    note_failure(error);
    if (error.code() == StoreCode::lost_reply && error.sqlstate().empty()) {
      throw StoreError(StoreCode::lost_reply, "the queue's database did not respond");
    }
    if (error.sqlstate() != "25006") throw;
    connection_.drop();  // the next call may find a new primary
    throw StoreError(StoreCode::read_only, "the queue's database is read-only");
  }
}

void Remote::note_failure(const StoreError& error) {
  if (!is_login_rejection(error)) return rejected_since_.reset();
  if (!rejected_since_) rejected_since_ = BootClock::now();
  if (BootClock::now() - *rejected_since_ > login_patience) locked_out_ = true;
}

void Remote::listen(const std::string& channel) {
  const std::lock_guard lock(mutex_);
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

// A failed connection has no SQLSTATE. These are the phrases of open_libpq().
bool is_login_rejection(const StoreError& error) {
  const auto phrases = {"authentication failed", "a password is needed", "may not log in"};
  return error.code() == StoreCode::unreachable &&
         std::any_of(phrases.begin(), phrases.end(), [&](const char* phrase) {
           return std::string_view(error.what()).ends_with(phrase);
         });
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
