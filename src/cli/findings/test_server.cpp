#include "cli/findings/test_server.hpp"

#include "cli/oncall/query.hpp"
#include "cli/base/readiness.hpp"

namespace ql3::cli::findings {

std::vector<Finding> examine_test_server(Connection& control) {
  // ql3_ready compares the whole catalog, so it is asked only where the setting may be on.
  constexpr const char* may_be_on =
      "SELECT WHERE pg_catalog.current_setting('ql3.testing', true) <> 'off'";
  if (oncall::fetch(control, may_be_on, {}).empty()) return {};
  for (const ReadyCheck& check : ask_ready(control)) {
    if (check.name == "testing" && !check.ok)
      return {advisory(warning("test_server", check.detail, check.remedy))};
  }
  return {};
}

}  // namespace ql3::cli::findings
