#include "client/base/process.hpp"
#include "client/connection.hpp"

#include <algorithm>
#include <cerrno>
#include <utility>
#include <vector>

#include <libpq-fe.h>
#include <netinet/in.h>
#include <poll.h>
#include <sys/eventfd.h>
#include <sys/socket.h>

#include "client/database/abandoned_statement.hpp"
#include "client/database/error_observer.hpp"
#include "client/database/libpq_connect.hpp"
#include "client/database/replaced_library.hpp"
#include "client/database/session_jit.hpp"
#include "client/database/values.hpp"
#include "client/input/connection_string.hpp"
#include "client/input/transcoder.hpp"
#include "client/database/failure_words.hpp"

namespace ql3 {

namespace {

const PGresult* raw(const std::shared_ptr<void>& rows) {
  return static_cast<const PGresult*>(rows.get());
}

std::string field(const PGresult* result, int code) {
  const char* value = PQresultErrorField(result, code);
  return value == nullptr ? std::string() : std::string(value);
}

void decode_fields(PGresult* result, const input::Transcoder& transcoder) {
  for (int row = 0; row < PQntuples(result); ++row) {
    for (int column = 0; column < PQnfields(result); ++column) {
      const std::string_view value = PQgetvalue(result, row, column);
      if (input::is_ascii(value)) continue;
      std::string utf8 = transcoder.from_server(value);
      if (PQsetvalue(result, row, column, utf8.data(), static_cast<int>(utf8.size())) == 0) {
        throw std::bad_alloc();
      }
    }
  }
}

}  // namespace

struct Connection::Link {
  explicit Link(LibpqConnection made) : connection(made.release()) {}
  ~Link() { PQfinish(connection); }
  Link(const Link&) = delete;
  Link& operator=(const Link&) = delete;

  // Waits until the socket is ready; false when `until` came first. What is there already counts
  // even then: a process that was frozen finds its answer waiting. Input on `other` also ends the
  // wait.
  bool wait(short events, Clock::Time until, int other = -1) const {
    for (;;) {
      const auto left =
          std::chrono::ceil<std::chrono::milliseconds>(until - BootClock::now()).count();
      pollfd ready[] = {{PQsocket(connection), events, 0}, {other, POLLIN, 0}};
      const int count = poll(ready, 2, static_cast<int>(std::clamp<std::int64_t>(left, 0, 60'000)));
      if (count > 0) return true;
      if (left <= 0 || (count < 0 && errno != EINTR)) return false;
    }
  }

  // Any role can send notifications, so they must not pile up in libpq.
  void take_notifications() {
    while (PGnotify* const notification = PQnotifies(connection)) {
      PQfreemem(notification);
      notified = true;
    }
  }

  std::string server_encoding() const {
    const char* const name = PQparameterStatus(connection, "server_encoding");
    return name == nullptr ? "UTF8" : name;
  }

  // These two are static because an error may destroy the owner's link.
  static std::shared_ptr<void> exchange(Connection& owner, const char* statement,
                                        std::span<const Parameter> parameters, Clock::Time until) {
    owner.send(statement, parameters);
    std::shared_ptr<void> answer = owner.receive(until);
    owner.check(answer);
    return answer;
  }

  static input::Transcoder transcoder(Connection& owner, Clock::Time until) {
    const auto lookup = [&owner, until](const std::string& hex, const std::string& from,
                                        const std::string& to) -> Parameter {
      constexpr const char* statement =
          "SELECT pg_catalog.encode(pg_catalog.convert(pg_catalog.decode($1::text, 'hex'),"
          " $2::name, $3::name), 'hex')";
      const Parameter parameters[] = {hex, from, to};
      try {
        return Result(exchange(owner, statement, parameters, until)).optional_text(0, 0);
      } catch (const StoreError& error) {
        if (error.code() == StoreCode::bad_text && owner.link_) return std::nullopt;
        // The caller's statement may have committed already.
        throw StoreError(StoreCode::lost_reply, "a character conversion was interrupted");
      }
    };
    return {owner.link_->server_encoding(), lookup};
  }

  static void establish(Connection& owner, Clock::Length limit, const char* encoding) {
    const Clock::Time until = BootClock::now() + limit;
    ConnectionOptions& options = owner.options_;
    owner.link_ = std::make_unique<Link>(open_libpq(options, limit, encoding, options.read_write));
    if (may_be_on_former_primary(owner.link_->connection) &&
        Result(exchange(owner, is_read_only_server_query, {}, until)).boolean(0, 0)) {
      const bool has_several_hosts = lists_several_hosts(owner.link_->connection);
      owner.drop();
      owner.link_ = std::make_unique<Link>(
          open_preferring_writes(options, limit, encoding, has_several_hosts));
    }
    bool may_cancel = true;
    if (cancels_through_pooler(owner.link_->connection)) {
      constexpr const char* standbys =
          "SELECT pg_catalog.current_setting('synchronous_standby_names')";
      may_cancel = commits_wait_for_standby() &&
                   !Result(exchange(owner, standbys, {}, until)).text(0, 0).empty();
    }
    owner.link_->may_cancel = may_cancel;
    if (sessions_avoid_jit) turn_jit_off(owner, until);
  }

  static void turn_jit_off(Connection& owner, Clock::Time until) {
    constexpr const char* statement =
        "SELECT pg_catalog.set_config('jit', 'off', false)"
        " WHERE pg_catalog.pg_backend_pid() OPERATOR(pg_catalog.=) $1::integer";
    const Parameter announced[] = {std::to_string(PQbackendPID(owner.link_->connection))};
    try {
      exchange(owner, statement, announced, until);
    } catch (const StoreError&) {
      // A role that may not call set_config only gets slower queries.
      if (!owner.link_) throw;
    }
  }

  // Patroni names a standby while sessions are open. Asking only now would not do, because the
  // waiting commits may have filled the pool.
  bool should_cancel(const ConnectionOptions& options) const {
    if (!may_cancel.has_value()) return false;
    if (*may_cancel || !commits_wait_for_standby()) return *may_cancel;
    try {
      Connection other(options);
      other.connect(std::chrono::seconds(1));
      return other.link_->may_cancel == true;
    } catch (const StoreError&) {
      return false;
    }
  }

  PGconn* connection;
  std::optional<bool> may_cancel;  // empty while it is being established
  // The server sends and expects text in its own encoding.
  bool converts_in_client = false;
  int own_backend = -1;  // not known yet
  bool listen_tried = false;
  bool listening = false;
  bool notified = false;
};

Connection::Connection(ConnectionOptions options) : options_(std::move(options)) {
  options_.dsn = input::to_libpq_dsn(options_.dsn);
}
Connection::~Connection() = default;

void Connection::drop() noexcept { link_.reset(); }

Connection::Endpoint Connection::endpoint() const {
  sockaddr_in6 own{};  // the port has the same place in an IPv4 address
  socklen_t size = sizeof own;
  if (!link_ ||
      getsockname(PQsocket(link_->connection), reinterpret_cast<sockaddr*>(&own), &size) != 0) {
    return {};
  }
  if (own.sin6_family != AF_UNIX) return {ntohs(own.sin6_port), {}};
  return {0, std::string(PQhost(link_->connection)) + "/.s.PGSQL." + PQport(link_->connection)};
}

void Connection::connect(Clock::Length limit) { Link::establish(*this, limit, "UTF8"); }

void Connection::send(const char* statement, std::span<const Parameter> parameters) {
  std::vector<const char*> values;
  values.reserve(parameters.size());
  for (const Parameter& parameter : parameters) {
    // Text form ends at a NUL: half a value would be bound in silence.
    if (parameter && parameter->find('\0') != std::string::npos) {
      throw StoreError(StoreCode::bad_text, "text that contains a NUL character cannot be sent");
    }
    values.push_back(parameter ? parameter->c_str() : nullptr);
  }
  if (PQsendQueryParams(link_->connection, statement, static_cast<int>(values.size()), nullptr,
                        values.data(), nullptr, nullptr, 0) == 0) {
    drop();
    throw StoreError(StoreCode::lost_reply, "the connection broke");
  }
}

std::shared_ptr<void> Connection::receive(Clock::Time until) {
  const auto lost = [this](std::string_view phrase, std::string_view word = {}) {
    drop();
    return StoreError(StoreCode::lost_reply, phrase, word);
  };
  PGconn* const connection = link_->connection;
  constexpr std::string_view broken = "the connection broke before the response arrived";
  constexpr std::string_view silent = "timed out waiting for the response";
  for (int pending = 1; pending != 0;) {
    pending = PQflush(connection);
    if (pending < 0) throw lost(broken);
    if (pending > 0) {
      if (!link_->wait(POLLIN | POLLOUT, until)) throw lost(silent, failure_word::timeout);
      if (PQconsumeInput(connection) == 0) throw lost(broken);
    }
  }
  std::shared_ptr<void> answer;
  for (;;) {
    while (PQisBusy(connection) != 0) {
      if (!link_->wait(POLLIN, until)) {
        if (link_->should_cancel(options_)) end_abandoned_statement(connection);
        throw lost(silent, failure_word::timeout);
      }
      if (PQconsumeInput(connection) == 0 && PQisBusy(connection) != 0) throw lost(broken);
    }
    PGresult* const next = PQgetResult(connection);
    if (next == nullptr) break;
    std::shared_ptr<void> owned(next, [](void* rows) { PQclear(static_cast<PGresult*>(rows)); });
    // Of several errors the first counts: a FATAL one is followed by libpq's own.
    const bool failed = answer != nullptr && PQresultStatus(raw(answer)) == PGRES_FATAL_ERROR;
    if (answer == nullptr || (!failed && PQresultStatus(next) != PGRES_COMMAND_OK)) answer = owned;
  }
  if (answer == nullptr) throw lost(broken);
  link_->take_notifications();
  return answer;
}

// Whether no transaction is left open. A link that is broken or has one is given up.
bool Connection::settled() {
  const bool broken = PQstatus(link_->connection) != CONNECTION_OK;
  const bool idle = PQtransactionStatus(link_->connection) == PQTRANS_IDLE;
  if (broken || !idle) drop();
  return idle;
}

void Connection::refuse_error(const std::shared_ptr<void>& answer) {
  const PGresult* const result = raw(answer);
  if (PQresultStatus(result) == PGRES_FATAL_ERROR) {
    const std::string state = field(result, PG_DIAG_SQLSTATE);
    if (state.empty()) {
      drop();
      throw StoreError(StoreCode::lost_reply, "the connection broke before the response arrived");
    }
    const bool is_ours = field(result, PG_DIAG_SCHEMA_NAME) == "ql3";
    const StoreError error(
        state,
        {field(result, PG_DIAG_MESSAGE_PRIMARY), field(result, PG_DIAG_MESSAGE_DETAIL),
         field(result, PG_DIAG_MESSAGE_HINT)},
        is_ours ? field(result, PG_DIAG_CONSTRAINT_NAME) : std::string());
    // These are about the server, not the statement: another one may be the primary by now. And
    // a session keeps the library of ql3 that it loaded: after an update only a fresh one has the
    // new.
    if (error.code() == StoreCode::read_only || error.code() == StoreCode::shutting_down ||
        error.code() == StoreCode::lost_reply || error.word() == "other_version") {
      drop();
    }
    throw error;
  }
}

void Connection::check(const std::shared_ptr<void>& answer) {
  const PGresult* const result = raw(answer);
  const bool idle = settled();
  refuse_error(answer);
  const std::string_view tag = PQcmdStatus(const_cast<PGresult*>(result));
  const std::string expected = "SELECT " + std::to_string(PQntuples(result));
  if (PQresultStatus(result) != PGRES_TUPLES_OK || tag != expected) {
    drop();
    malformed("the statement did not end as a SELECT");
  }
  // The rows came but the transaction did not end: nobody can say that they are committed.
  if (!idle) throw StoreError(StoreCode::lost_reply, "the statement's end was not confirmed");
}

void Connection::open(Clock::Time until, Clock::Length limit) {
  if (link_ && PQstatus(link_->connection) != CONNECTION_OK) drop();
  if (!link_) {
    connect(limit);
    // Whoever set the limit may have nothing to say any more. The connection is kept for the next.
    if (BootClock::now() >= until) {
      throw StoreError(StoreCode::unreachable, "connecting took too long", failure_word::timeout);
    }
  }
}

Result Connection::query(const char* statement, std::span<const Parameter> parameters,
                         Clock::Length limit) try {
  const Clock::Time until = BootClock::now() + limit;
  open(until, limit);
  if (!link_->converts_in_client) {
    try {
      return with_present_library(until, [&] {
        open(until, limit);
        return Result(Link::exchange(*this, statement, parameters, until));
      });
    } catch (const StoreError& error) {
      if (error.code() != StoreCode::bad_text || !link_ || link_->server_encoding() == "UTF8")
        throw;
    }
    // One unconvertible row may have failed the statement, which was rolled back. Repeat it with
    // the server's conversion turned off. Reconnect for that: SET would stay in a pooled session.
    drop();
    Link::establish(*this, limit, "SQL_ASCII");
    link_->converts_in_client = true;
  }
  const input::Transcoder transcoder = Link::transcoder(*this, until);
  const std::string encoded_statement = transcoder.to_server(statement);
  std::vector<Parameter> encoded(parameters.begin(), parameters.end());
  for (Parameter& parameter : encoded) {
    if (parameter) parameter = transcoder.to_server(*parameter);
  }
  if (BootClock::now() >= until)
    throw StoreError(StoreCode::unreachable, "connecting took too long", failure_word::timeout);
  const auto answer = Link::exchange(*this, encoded_statement.c_str(), encoded, until);
  decode_fields(static_cast<PGresult*>(answer.get()), transcoder);
  return Result(answer);
} catch (StoreError& error) {
  error_observer()(options_.dsn, error);
  throw;
}

void Connection::run(const std::string& script, Clock::Length limit) {
  query_script(script, limit);
}

Result Connection::query_script(const std::string& script, Clock::Length limit) try {
  const Clock::Time until = BootClock::now() + limit;
  // The server does the converting for a script.
  if (link_ && link_->converts_in_client) drop();
  open(until, limit);
  if (PQsendQuery(link_->connection, script.c_str()) == 0) {
    drop();
    throw StoreError(StoreCode::lost_reply, "the connection broke");
  }
  const std::shared_ptr<void> answer = receive(until);
  const bool idle = settled();
  refuse_error(answer);
  if (!idle) throw StoreError(StoreCode::lost_reply, "the script's end was not confirmed");
  return Result(answer);
} catch (StoreError& error) {
  error_observer()(options_.dsn, error);
  throw;
}

int Connection::own_backend(Clock::Length limit) {
  if (link_ && link_->own_backend >= 0) return link_->own_backend;
  // A pooler makes up the process ID that it announces.
  const Result backend = query("SELECT pg_catalog.pg_backend_pid()", {}, limit);
  if (!link_) return 0;
  const int announced = PQbackendPID(link_->connection);
  link_->own_backend = backend.integer(0, 0) == announced ? announced : 0;
  return link_->own_backend;
}

void Connection::listen(const std::string& channel, Clock::Length limit) {
  if (own_backend(limit) == 0 || std::exchange(link_->listen_tried, true)) return;
  if (PQsendQuery(link_->connection, ("LISTEN " + channel).c_str()) == 0) return drop();
  const std::shared_ptr<void> answer = receive(BootClock::now() + limit);
  if (settled() && link_) link_->listening = PQresultStatus(raw(answer)) == PGRES_COMMAND_OK;
}

bool Connection::await_notification(Clock::Time until, std::stop_token stop) {
  if (!link_ || !link_->listening) return false;
  const Descriptor stopped(eventfd(0, EFD_CLOEXEC));
  if (!stopped.open()) return false;
  const std::stop_callback on_stop(stop, [&] { eventfd_write(stopped.number(), 1); });
  while (!std::exchange(link_->notified, false)) {
    if (stop.stop_requested() || BootClock::now() >= until) return false;
    if (!link_->wait(POLLIN, until, stopped.number())) return false;
    if (PQconsumeInput(link_->connection) == 0) {
      drop();
      return true;
    }
    link_->take_notifications();
  }
  return true;
}

}  // namespace ql3
