#include "cli/findings/dispatches.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "cli/oncall/dispatches.hpp"

namespace ql3::cli::findings {

namespace {

Finding dispatch_group_finding(const char* check, const DispatchGroup& group) {
  Finding finding{Severity::fail, check, "dispatch", {}, {}};
  finding.id = group.attempt;
  finding.count = group.count;
  finding.title = finding.count == 1
                      ? "Dispatch " + group.key
                      : fmt::format("{} dispatches of action {}", finding.count, group.action);
  finding.next = {{}, "explain", {"dispatch", finding.id}};
  return finding;
}

Finding undecided_dispatches(const UndecidedDispatches& undecided) {
  Finding finding = dispatch_group_finding("dispatch_undecided", undecided.group);
  finding.state = undecided.standing;
  if (undecided.cause == "abandoned") {
    finding.severity = Severity::warn;
    finding.text = "the caller stopped before its permit, so nothing was sent";
    finding.fix = "repeat the call with the same key";
    return finding;
  }
  if (undecided.cause != "unclear") {
    finding.text = oncall::meaning_of_standing(finding.state);
    finding.fix = "check outside ql3 whether it happened; to record what you found";
    finding.remedy.swap(finding.next);
    return finding;
  }
  finding.text = "the caller reported an unknown outcome";
  if (!undecided.commonest_detail.empty()) {
    finding.text += fmt::format(" ({}{})", undecided.has_other_details ? "most often: " : "",
                                undecided.commonest_detail);
  }
  finding.fix = "check outside ql3 whether it happened; if nothing took effect";
  finding.remedy = {
      {},
      "release-dispatch",
      {},
      {"--action", undecided.group.action, "--outcome", "unknown", "--since", undecided.first_claim,
       "--until", undecided.last_claim, "--reason", "checked the external system"}};
  return finding;
}

Finding unpermitted_dispatches(const DispatchGroup& group) {
  Finding finding = dispatch_group_finding("dispatch_unpermitted", group);
  finding.text = "succeeded without a permit in the last 24 hours, so the action can run twice";
  finding.fix = "call ql3_dispatch_permit before the action, outside the application's transaction";
  return finding;
}

Finding dispatch_halt(const std::string& reason, bool is_failure) {
  Finding finding{is_failure ? Severity::fail : Severity::warn, "halted", "dispatch", {}, reason};
  finding.title = "Dispatch is halted";
  finding.state = "halted";
  finding.next = {{}, "explain", {"dispatch", "none"}};
  return finding;
}

// `role` is an SQL literal.
Finding missing_dispatch_profile(const std::string& role) {
  Finding finding =
      failure(
          "unreadable", "cannot see the dispatches without the observer or operator profile",
          fmt::format("as the extension's owner, run SELECT ql3.ql3_grant({}, 'observer')", role))
          .of("dispatch");
  finding.is_advisory = true;
  return finding;
}

}  // namespace

void examine_dispatches(const DispatchFacts& facts, Report& report) {
  oncall::Overview& overview = report.overview;
  std::vector<Finding>& found = report.findings;
  const bool has_queue = !report.kinds.empty() || !overview.kinds.empty();
  overview.sees_dispatches = facts.is_visible;
  if (!overview.sees_dispatches) {
    if (!has_queue) found.push_back(missing_dispatch_profile(facts.role));
    return;
  }
  overview.is_dispatch_only = facts.is_in_use && !has_queue;
  for (Finding& each : found) {
    if (each.check != "no_queue" || !overview.is_dispatch_only) continue;
    each = {Severity::ok,
            "dispatch_only",
            {},
            {},
            "this database uses only dispatch, which needs no watcher"};
  }
  if (facts.halt_reason) {
    // Every failover and restore halts dispatch, also in a database that only has jobs.
    const bool is_failure = facts.is_halted_by_operator || overview.is_dispatch_only;
    found.push_back(dispatch_halt(*facts.halt_reason, is_failure));
  }
  overview.is_partial |= facts.has_more_undecided;
  std::ranges::transform(facts.undecided, std::back_inserter(found), undecided_dispatches);
  std::ranges::transform(facts.unpermitted, std::back_inserter(found), unpermitted_dispatches);
}

}  // namespace ql3::cli::findings
