#include "cli/watch/bridge/remote.hpp"

#include <memory>
#include <utility>

#include <poll.h>

#include "cli/presets/quoting.hpp"
#include "client/input/connection_string.hpp"
#include "client/store_error.hpp"

namespace ql3::cli::watch {

namespace {

constexpr Clock::Length remote_call_limit = std::chrono::seconds(5);

// With row_security off, a policy that could hide jobs raises an error instead.
constexpr const char* remote_call_start =
    "BEGIN ISOLATION LEVEL READ COMMITTED;"
    "SET LOCAL search_path = pg_catalog, pg_temp; SET LOCAL row_security = off;"
    "SET LOCAL lock_timeout = '100ms'; SET LOCAL statement_timeout = '4s'; SET LOCAL jit = off;"
    // Side tables that were analyzed while empty would get a quadratic plan.
    "SET LOCAL enable_material = off;"
    "SET LOCAL TimeZone = 'UTC'; SET LOCAL DateStyle = 'ISO, YMD';"
    "SET LOCAL IntervalStyle = postgres; SHOW transaction_read_only;";

StoreError broken_remote_link() {
  return {StoreCode::lost_reply, "the connection to the queue's database broke"};
}

StoreError remote_error_of(const PGresult* result) {
  const auto part = [result](int code) -> std::string {
    const char* const value = PQresultErrorField(result, code);
    return value == nullptr ? "" : value;
  };
  if (part(PG_DIAG_SQLSTATE).empty()) return broken_remote_link();
  return {part(PG_DIAG_SQLSTATE),
          ServerText{part(PG_DIAG_MESSAGE_PRIMARY), part(PG_DIAG_MESSAGE_DETAIL),
                     part(PG_DIAG_MESSAGE_HINT)}};
}

}  // namespace

Remote::Remote(ConnectionOptions options) : options_(std::move(options)) {
  options_.dsn = input::to_libpq_dsn(options_.dsn);
}

Result Remote::call(const std::string& statements) {
  const std::lock_guard lock(mutex_);
  if (!link_) link_ = open_libpq(options_, remote_call_limit, "UTF8");
  try {
    return exchange(remote_call_start + statements + ";COMMIT");
  } catch (...) {
    // This ends the transaction, and the next call may find a new primary.
    link_.reset();
    throw;
  }
}

void Remote::wait_for_result(Clock::Time deadline) {
  while (PQisBusy(link_.get()) != 0) {
    const int unsent = PQflush(link_.get());
    if (unsent < 0) throw broken_remote_link();
    if (PQisBusy(link_.get()) == 0) return;
    if (BootClock::now() >= deadline) {
      throw StoreError(StoreCode::lost_reply, "the queue's database did not respond in time");
    }
    pollfd socket{PQsocket(link_.get()), POLLIN, 0};
    if (unsent > 0) socket.events |= POLLOUT;
    poll(&socket, 1, 100);
    if (PQconsumeInput(link_.get()) == 0) throw broken_remote_link();
  }
}

Result Remote::exchange(const std::string& script) {
  const Clock::Time deadline = BootClock::now() + remote_call_limit;
  if (PQsendQuery(link_.get(), script.c_str()) == 0) throw broken_remote_link();
  std::shared_ptr<PGresult> rows;
  for (;;) {
    wait_for_result(deadline);
    const std::shared_ptr<PGresult> next(PQgetResult(link_.get()), PQclear);
    if (!next) break;
    if (PQresultStatus(next.get()) == PGRES_COMMAND_OK) continue;
    if (PQresultStatus(next.get()) != PGRES_TUPLES_OK) throw remote_error_of(next.get());
    if (!rows && Result(next).text(0, 0) != "off") {
      throw StoreError(StoreCode::read_only, "the queue's database is read-only");
    }
    rows = next;
  }
  if (PQtransactionStatus(link_.get()) != PQTRANS_IDLE) throw broken_remote_link();
  return Result(rows);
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
