#include "cli/run/server_response.hpp"

#include "client/database/failure_words.hpp"
#include "client/input/connection_string.hpp"
#include "client/input/libpq_settings.hpp"

namespace ql3::cli::wrapper {

namespace {

// True also if the server rejects the login. A pooler responds without a free server connection.
bool responds_to_ping(const ConnectionOptions& database) {
  const std::string dsn = input::to_libpq_dsn(database.dsn);
  const char* const names[] = {"dbname", "connect_timeout", "target_session_attrs", nullptr};
  const char* const values[] = {dsn.c_str(), "2", "any", nullptr};
  return PQpingParams(names, values, 1) == PQPING_OK;
}

}  // namespace

std::string connection_setting(const ConnectionOptions& database, std::string_view keyword) {
  input::LibpqSettings settings =
      input::parse_with_libpq(input::to_libpq_dsn(database.dsn)).value_or(input::LibpqSettings());
  settings.merge(input::libpq_defaults());
  return settings[std::string(keyword)];
}

bool is_read_only_failure(const StoreError& error) {
  return error.code() == StoreCode::read_only || error.sqlstate() == "25006";
}

bool is_rejected_login(const StoreError& error) {
  return error.word() == failure_word::credentials || error.word() == failure_word::host_rule ||
         error.word() == failure_word::certificate;
}

bool is_connection_failure(const StoreError& error) {
  return error.sqlstate().empty() || error.in_doubt() || is_read_only_failure(error) ||
         error.code() == StoreCode::shutting_down || error.sqlstate().starts_with("08");
}

std::string remedy_unless_outage(const StoreError& error, const ConnectionOptions& database,
                                 bool is_pooled) {
  // A failover passes through these states, and must kill no worker.
  if (is_read_only_failure(error) || error.code() == StoreCode::shutting_down) return {};
  // RDS rotates managed passwords every week, and an IAM token lasts 15 minutes.
  if (is_rejected_login(error)) return "restart the worker with current credentials";
  if (error.code() == StoreCode::exhausted) {
    return "leave the role one connection for each wrapper, by shrinking the worker's pool or "
           "raising the limit";
  }
  constexpr const char* go_direct =
      "if a pool is full, give ql3 run a direct connection with --dsn or QL3_DSN";
  // PgBouncer reports its own errors in class 08. With auth_query, even a login waits for the pool.
  if (is_pooled && (error.sqlstate().starts_with("08") || error.word() == failure_word::timeout)) {
    return go_direct;
  }
  if (!error.sqlstate().empty())
    return "check the locks and privileges on the table of incarnations";
  // With several hosts in the connection string, a standby responds while the primary is down.
  if (connection_setting(database, "host").contains(',')) return {};
  return responds_to_ping(database) ? go_direct : "";
}

}  // namespace ql3::cli::wrapper
