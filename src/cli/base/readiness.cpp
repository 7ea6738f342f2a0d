#include "cli/base/readiness.hpp"

#include <array>
#include <optional>

#include <fmt/format.h>

#include "client/store_error.hpp"

namespace ql3::cli {

namespace {

// The setting is local, and an older library ignores it. The subquery refers to it, so that it is
// made first.
constexpr const char* checks_query =
    "SELECT checks.* FROM pg_catalog.set_config('ql3_ready.extent', $1::text, true) AS setting,"
    " LATERAL (SELECT check_name, level, ok, needed_for, detail, remedy FROM ql3.ql3_ready()"
    " WHERE setting IS NOT NULL OFFSET 0) AS checks";

// The oldest version that this program reads. ql3_ready of 1.2.0 and earlier can crash the server.
constexpr const char* outdated_version_query = R"sql(
  SELECT extversion FROM pg_catalog.pg_extension WHERE extname = 'ql3'
     AND extversion ~ '^1[.]([0-9]|10)[.]')sql";
constexpr const char* update_advice =
    "Run ALTER EXTENSION ql3 UPDATE. If the library is the older version, install the newer "
    "package and reconnect.";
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
    // ql3_ready itself explains a missing privilege or a missing table.
    if (error.code() == StoreCode::denied || error.code() == StoreCode::failed) return std::nullopt;
    if (error.code() != StoreCode::not_possible) throw;
    return ReadyCheck{"version",    true, false, "recovery, dispatch", error.server().message,
                      update_advice};
  }
  return std::nullopt;
}

const char* setting_for(ReadyExtent extent) {
  if (extent == ReadyExtent::dispatch) return "dispatch";
  if (extent == ReadyExtent::state) return "state";
  return extent == ReadyExtent::errors ? "errors" : "everything";
}

}  // namespace

void require_current_extension(Connection& connection) {
  const std::string fault = version_fault(connection);
  if (!fault.empty()) throw StoreError("55000", {fault, "", update_advice});
}

bool is_extension_closed(Connection& connection) {
  const char* const query = R"sql(
    SELECT NOT (pg_catalog.has_schema_privilege(n.oid, 'USAGE')
                AND pg_catalog.has_function_privilege(f.oid, 'EXECUTE'))
      FROM pg_catalog.pg_namespace AS n JOIN pg_catalog.pg_proc AS f ON pronamespace = n.oid
     WHERE nspname = 'ql3' AND proname = 'ql3_job_groups')sql";
  const Result found = connection.query(query, {}, ready_limit);
  return found.rows() > 0 && found.boolean(0, 0);
}

std::vector<ReadyCheck> ask_ready(Connection& connection, ReadyExtent extent) {
  if (const std::optional<ReadyCheck> instead = unsafe_to_ask(connection)) return {*instead};
  const std::array<Parameter, 1> parameters = {setting_for(extent)};
  const Result result = connection.query(checks_query, parameters, ready_limit);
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

std::vector<ReadyCheck> obstacles_to_dispatch(Connection& connection) {
  std::vector<ReadyCheck> checks = ask_ready(connection, ReadyExtent::dispatch);
  // An older library reports a halt too. The claim does that, with an exit status of its own.
  std::erase_if(checks, [](const ReadyCheck& each) {
    return !each.forbids("dispatch") || each.name == "dispatch_halt";
  });
  return checks;
}

std::string unreadiness(Connection& connection, std::string_view need) {
  std::string why;
  for (const ReadyCheck& each : need == "dispatch" ? obstacles_to_dispatch(connection)
                                                   : ask_ready(connection, ReadyExtent::errors)) {
    if (!each.forbids(need)) continue;
    if (!why.empty()) why += "; ";
    why += fmt::format("{}: {}{} Remedy: {}", each.name, each.detail,
                       each.detail.ends_with('.') ? "" : ".", each.remedy);
  }
  return why;
}

}  // namespace ql3::cli
