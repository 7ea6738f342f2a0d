#include "cli/findings/overdue_checks.hpp"

#include <fmt/format.h>

namespace ql3::cli::findings {

namespace {

struct OverdueChecks {
  std::string kind;
  std::optional<std::string> host;  // that the jobs are reserved for
  std::int64_t jobs = 0;
  std::int64_t seconds = 0;  // the longest wait
};

std::vector<OverdueChecks> read_overdue_checks(Connection& control) {
  const std::string query = fmt::format("SELECT kind, host, jobs, {} FROM ql3.ql3_overdue_checks()",
                                        oncall::age_of("due_since"));
  std::vector<OverdueChecks> all;
  for (const oncall::Row& row : oncall::fetch(control, query)) {
    all.push_back(
        {row[0], row.has(1) ? std::optional(row[1]) : std::nullopt, row.number(2), row.number(3)});
  }
  return all;
}

Finding overdue_checks_finding(const OverdueChecks& overdue, bool has_other_kinds) {
  const std::string text =
      fmt::format("{}: {} {} waited up to {} for a due check",
                  overdue.host ? "this host's supervisor is behind or not running"
                               : "the supervisors are behind",
                  oncall::counted(overdue.jobs, "job"), overdue.jobs == 1 ? "has" : "have",
                  oncall::duration_text(overdue.seconds));
  const std::string fix = fmt::format(
      "run more supervisors{}, or use a probe that checks its batch concurrently{}",
      overdue.host ? " on that host" : "",
      has_other_kinds ? "; if another kind has a slow probe, give it separate supervisors" : "");
  Finding finding =
      warning("checks_overdue", text, fix).of(overdue.kind, overdue.host.value_or(""));
  finding.host = finding.subject;
  finding.count = overdue.jobs;
  return finding;
}

}  // namespace

std::vector<Finding> examine_overdue_checks(Connection& control, const oncall::Overview& overview) {
  std::vector<Finding> found;
  if (overview.kinds.empty()) return found;
  for (const OverdueChecks& each : read_overdue_checks(control)) {
    // An unreadable source has its own finding, and more supervisors would not help it.
    const auto counts = overview.kinds.find(each.kind);
    if (counts == overview.kinds.end() || counts->second.unreadable) continue;
    found.push_back(overdue_checks_finding(each, overview.kinds.size() > 1));
  }
  return found;
}

}  // namespace ql3::cli::findings
