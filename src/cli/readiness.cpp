#include "cli/readiness.hpp"

#include <optional>

#include <fmt/format.h>

#include "cli/log.hpp"
#include "client/store_error.hpp"

namespace ql3::cli {

namespace {

constexpr char statement[] =
    "SELECT check_name, level, ok, needed_for, detail, remedy FROM ql3.ql3_ready()";

// Up to 1.2.0, ql3_ready reads the name of a database owner that lacks the backup profile as if it
// were text, and can crash the server (SECURITY.md). The name's first byte then passes for a
// length. On a little-endian machine, an odd ASCII byte means at most 63 bytes, which lie within
// the name.
constexpr const char* find_dangerous_owner = R"sql(
  SELECT e.extversion, e.extversion IN ('1.0.0', '1.1.0', '1.2.0'),
         pg_catalog.format('SELECT ql3.ql3_grant(%L, ''backup'')', pg_catalog.quote_ident(o.name))
    FROM pg_catalog.pg_database AS d, pg_catalog.pg_get_userbyid(d.datdba) AS o (name),
         pg_catalog.pg_extension AS e, pg_catalog.pg_class AS c, pg_catalog.pg_namespace AS n
   WHERE d.datname = pg_catalog.current_database() AND e.extname = 'ql3'
     AND n.nspname = 'ql3' AND c.relnamespace = n.oid AND c.relname = 'judgements'
     AND NOT pg_catalog.has_table_privilege(d.datdba, c.oid, 'SELECT')
     AND NOT (pg_catalog.ascii(o.name::pg_catalog.text) BETWEEN 33 AND 127
              AND pg_catalog.mod(pg_catalog.ascii(o.name::pg_catalog.text), 2) = 1
              AND pg_catalog.version() ~ ' on (x86_64|aarch64|i[3-6]86|arm|powerpc64le)'))sql";

constexpr std::string_view skipped_checks = "checks_skipped";
constexpr std::chrono::seconds ready_limit(30);

// What to report instead of calling ql3_ready, if the call could crash the server.
std::optional<ReadyCheck> unsafe_to_ask(Connection& connection) {
  const Result owner = connection.query(find_dangerous_owner, {}, ready_limit);
  if (owner.rows() == 0) return std::nullopt;
  if (owner.boolean(0, 1)) {
    return ReadyCheck{
        std::string(skipped_checks),
        true,
        false,
        "recovery, dispatch",
        fmt::format("the installation was not checked, because ql3_ready() of extension {} can "
                    "crash the server if the database's owner lacks the backup profile.",
                    owner.text(0, 0)),
        fmt::format("Install ql3 1.3.0 or later on the server and run ALTER EXTENSION ql3 UPDATE, "
                    "or run {}.",
                    owner.text(0, 2))};
  }
  // A standby can have an older library than its catalog. Only ql3_ready would run there.
  try {
    connection.query("SELECT ql3.may_see(NULL)", {}, ready_limit);
  } catch (const StoreError& error) {
    if (error.code() == StoreCode::denied) return std::nullopt;
    if (error.code() != StoreCode::not_possible) throw;
    return ReadyCheck{"version",
                      true,
                      false,
                      "recovery, dispatch",
                      error.server().message,
                      "Run ALTER EXTENSION ql3 UPDATE. If the library is the older version, "
                      "install the newer package and reconnect."};
  }
  return std::nullopt;
}

}  // namespace

std::vector<ReadyCheck> ask_ready(Connection& connection) {
  if (const std::optional<ReadyCheck> instead = unsafe_to_ask(connection)) return {*instead};
  const Result result = connection.query(statement, {}, ready_limit);
  // Without any check the answer is broken, not "ready".
  if (result.rows() == 0) throw StoreError(StoreCode::malformed, "ql3_ready returned no checks");
  std::vector<ReadyCheck> checks;
  for (int row = 0; row < result.rows(); ++row) {
    checks.push_back({std::string(result.text(row, 0)), result.text(row, 1) != "warning",
                      result.boolean(row, 2), std::string(result.text(row, 3)),
                      std::string(result.text(row, 4)), std::string(result.text(row, 5))});
  }
  return checks;
}

std::vector<ReadyCheck> obstacles_to(Connection& connection, std::string_view need,
                                     std::string_view excepted) {
  std::vector<ReadyCheck> obstacles;
  for (const ReadyCheck& each : ask_ready(connection)) {
    if (!each.forbids(need) || each.name == excepted) continue;
    // The extension's functions check what their guarantees need, so the work can start.
    if (each.name == skipped_checks) {
      log::warn("{} {}", each.detail, each.remedy);
    } else {
      obstacles.push_back(each);
    }
  }
  return obstacles;
}

std::string unreadiness(Connection& connection, std::string_view need, std::string_view excepted) {
  std::string why;
  for (const ReadyCheck& each : obstacles_to(connection, need, excepted)) {
    if (!why.empty()) why += "; ";
    why += fmt::format("{}: {}{} Remedy: {}", each.name, each.detail,
                       each.detail.ends_with('.') ? "" : ".", each.remedy);
  }
  return why;
}

}  // namespace ql3::cli
