#include "cli/base/readiness.hpp"

#include <optional>

#include <fmt/format.h>

#include "client/store_error.hpp"

namespace ql3::cli {

namespace {

constexpr char statement[] =
    "SELECT check_name, level, ok, needed_for, detail, remedy FROM ql3.ql3_ready()";

// The oldest version that this program reads. ql3_ready of 1.2.0 and earlier can crash the server.
constexpr const char* outdated_version_query = R"sql(
  SELECT extversion FROM pg_catalog.pg_extension WHERE extname = 'ql3'
     AND extversion ~ '^1[.]([0-9]|10)[.]')sql";
constexpr const char* update_advice =
    "Install the present ql3 package on the server, and run ALTER EXTENSION ql3 UPDATE.";

// The checks of sources are only warnings, and read every queue.
constexpr char without_sources[] =
    "SELECT checks.* FROM pg_catalog.set_config('ql3_ready.skips_sources', 'on', true) AS setting,"
    " LATERAL (SELECT check_name, level, ok, needed_for, detail, remedy FROM ql3.ql3_ready()"
    " WHERE setting IS NOT NULL OFFSET 0) AS checks";
constexpr std::chrono::seconds ready_limit(30);

// Empty if the extension is missing, or new enough.
std::string version_fault(Connection& connection) {
  const Result old = connection.query(outdated_version_query, {}, ready_limit);
  if (old.rows() == 0) return {};
  return fmt::format("the extension has version {}, which this program cannot use", old.text(0, 0));
}

// What to report instead of calling ql3_ready.
std::optional<ReadyCheck> unsafe_to_ask(Connection& connection) {
  if (const std::string fault = version_fault(connection); !fault.empty())
    return ReadyCheck{"version", true, false, "recovery, dispatch", fault, update_advice};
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

std::vector<ReadyCheck> read_checks(Connection& connection, const char* query) {
  if (const std::optional<ReadyCheck> instead = unsafe_to_ask(connection)) return {*instead};
  const Result result = connection.query(query, {}, ready_limit);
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

}  // namespace

void require_current_extension(Connection& connection) {
  const std::string fault = version_fault(connection);
  if (!fault.empty()) throw StoreError("55000", {fault, "", update_advice});
}

std::vector<ReadyCheck> ask_ready(Connection& connection) {
  return read_checks(connection, statement);
}

std::vector<ReadyCheck> obstacles_to(Connection& connection, std::string_view need,
                                     std::string_view excepted) {
  std::vector<ReadyCheck> obstacles;
  for (const ReadyCheck& each : read_checks(connection, without_sources)) {
    if (each.forbids(need) && each.name != excepted) obstacles.push_back(each);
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
