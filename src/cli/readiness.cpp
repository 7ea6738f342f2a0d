#include "cli/readiness.hpp"

#include <fmt/format.h>

#include "client/store_error.hpp"

namespace ql3::cli {

namespace {

constexpr char statement[] =
    "SELECT check_name, level, ok, needed_for, detail, remedy FROM ql3.ql3_ready()";

}  // namespace

std::vector<ReadyCheck> ask_ready(Connection& connection) {
  const Result result = connection.query(statement, {}, std::chrono::seconds(30));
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

std::string unreadiness(Connection& connection, std::string_view need, std::string_view excepted) {
  std::string why;
  for (const ReadyCheck& each : ask_ready(connection)) {
    if (!each.forbids(need) || each.name == excepted) continue;
    if (!why.empty()) why += "; ";
    why += fmt::format("{}: {} Remedy: {}", each.name, each.detail, each.remedy);
  }
  return why;
}

}  // namespace ql3::cli
