#include "cli/findings/extension.hpp"

#include <fmt/format.h>

#include "cli/base/readiness.hpp"

namespace ql3::cli::findings {

namespace {

constexpr const char* may_be_testing_query =
    "SELECT WHERE pg_catalog.current_setting('ql3.testing', true) <> 'off'";
constexpr const char* may_need_update_query = R"(
SELECT FROM pg_catalog.pg_available_extensions
 WHERE name IN ('ql3', 'ql3_ledger') AND installed_version <> default_version
   AND (SELECT pg_catalog.has_function_privilege(p.oid, 'EXECUTE') FROM pg_catalog.pg_proc AS p
          JOIN pg_catalog.pg_namespace AS n ON n.oid = p.pronamespace
         WHERE n.nspname = 'ql3' AND p.proname = 'ql3_ready'))";

// The row has the kind, the host that the jobs are reserved for, their number and the longest wait.
Finding overdue_checks_finding(const oncall::Row& row, bool has_other_kinds) {
  const std::int64_t jobs = row.number(2);
  const std::string text = fmt::format(
      "{}: {} {} waited up to {} for a due check",
      row.has(1) ? "this host's supervisor is behind or not running" : "the supervisors are behind",
      oncall::counted(jobs, "job"), jobs == 1 ? "has" : "have",
      oncall::duration_text(row.number(3)));
  const std::string fix = fmt::format(
      "run more supervisors{}, or use a probe that checks its batch concurrently{}",
      row.has(1) ? " on that host" : "",
      has_other_kinds ? "; if another kind has a slow probe, give it separate supervisors" : "");
  Finding finding = warning("checks_overdue", text, fix).of(row[0], row[1]);
  finding.host = finding.subject;
  finding.count = jobs;
  return finding;
}

}  // namespace

std::vector<Finding> examine_extension(Connection& control, const oncall::Overview& overview,
                                       bool covers_setup) {
  std::vector<Finding> found;
  if (!overview.kinds.empty()) {
    const std::string query = fmt::format(
        "SELECT kind, host, jobs, {} FROM ql3.ql3_overdue_checks()", oncall::age_of("due_since"));
    for (const oncall::Row& row : oncall::fetch(control, query)) {
      // An unreadable source has its own finding, and more supervisors would not help it.
      const auto counts = overview.kinds.find(row[0]);
      if (counts != overview.kinds.end() && !counts->second.unreadable)
        found.push_back(overdue_checks_finding(row, overview.kinds.size() > 1));
    }
  }
  // ql3_ready compares the whole catalog, so it is asked only where the check may fail.
  if (covers_setup && !oncall::fetch(control, may_be_testing_query).empty()) {
    for (const ReadyCheck& check : ask_ready(control)) {
      if (check.name == "testing" && !check.ok)
        found.push_back(advisory(warning("test_server", check.detail, check.remedy)));
    }
  }
  if (!covers_setup || oncall::fetch(control, may_need_update_query).empty()) return found;
  for (const ReadyCheck& check : ask_ready(control, ReadyExtent::state)) {
    if (check.name == "update" && !check.ok)
      found.push_back(advisory(warning("extension_update", check.detail, check.remedy)));
  }
  return found;
}

}  // namespace ql3::cli::findings
