#include "cli/findings/dispatches.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "cli/oncall/dispatches.hpp"

namespace ql3::cli::findings {

namespace {

constexpr std::size_t dispatch_groups_max = 100;

// A provider's messages often contain a request ID, so they do not divide a group.
constexpr const char* dispatch_groups_query = R"sql(
SELECT pg_catalog.min(o.attempt::text), pg_catalog.count(*),
       pg_catalog.min(o.request_uid || ' / ' || o.item), coalesce(o.action, '(pruned)'),
       CASE WHEN o.conflict THEN 'conflict'
            WHEN o.writer_outcome = 'unknown' THEN 'unclear'
            WHEN o.state = 'claimed' AND {} THEN 'abandoned'
            ELSE 'silent' END,
       pg_catalog.max(o.standing),
       pg_catalog.mode() WITHIN GROUP (ORDER BY pg_catalog.left(o.detail, 100)),
       pg_catalog.count(DISTINCT o.detail),
       pg_catalog.to_char(pg_catalog.min(o.claimed_at) AT TIME ZONE 'UTC', $2::text),
       pg_catalog.to_char(pg_catalog.max(o.claimed_at) AT TIME ZONE 'UTC', $2::text)
  FROM ql3.dispatches_open AS o WHERE o.standing NOT IN ('claimed', 'in flight')
 GROUP BY 4, 5 ORDER BY 6, 9 LIMIT $1::integer)sql";

constexpr const char* never_permitted_condition =
    "(SELECT a.never_permitted FROM ql3.dispatch_attempts AS a WHERE a.attempt = o.attempt)";

constexpr const char* unpermitted_successes_query = R"sql(
SELECT pg_catalog.min(attempt::text), pg_catalog.count(*),
       pg_catalog.min(request_uid || ' / ' || item), action
  FROM ql3.dispatch_attempts WHERE attempt = ANY ($1::uuid[]) GROUP BY action ORDER BY action)sql";

// `group` begins with an attempt, the count, a key and the action.
Finding dispatch_group_finding(const char* check, const oncall::Row& group) {
  Finding finding{Severity::fail, check, "dispatch", {}, {}};
  finding.id = group[0];
  finding.count = group.number(1);
  finding.title = finding.count == 1
                      ? "Dispatch " + group[2]
                      : fmt::format("{} dispatches of action {}", finding.count, group[3]);
  finding.next = {{}, "explain", {"dispatch", finding.id}};
  return finding;
}

Finding undecided_dispatches(const oncall::Row& group) {
  enum Column : std::uint8_t { action = 3, cause, standing, detail, details, since, until };
  Finding finding = dispatch_group_finding("dispatch_undecided", group);
  finding.state = group[standing];
  if (group[cause] == "abandoned") {
    finding.severity = Severity::warn;
    finding.text = "the caller stopped before its permit, so nothing was sent";
    finding.fix = "repeat the call with the same key";
    return finding;
  }
  if (group[cause] != "unclear") {
    finding.text = oncall::meaning_of_standing(finding.state);
    finding.fix = "check outside ql3 whether it happened; to record what you found";
    finding.remedy.swap(finding.next);
    return finding;
  }
  finding.text = "the caller reported an unknown outcome";
  if (group.has(detail)) {
    finding.text +=
        fmt::format(" ({}{})", group.number(details) > 1 ? "most often: " : "", group[detail]);
  }
  finding.fix = "check outside ql3 whether it happened; if nothing took effect";
  finding.remedy = {{},
                    "release-dispatch",
                    {},
                    {"--action", group[action], "--outcome", "unknown", "--since", group[since],
                     "--until", group[until], "--reason", "checked the external system"}};
  return finding;
}

Finding unpermitted_dispatches(const oncall::Row& group) {
  Finding finding = dispatch_group_finding("dispatch_unpermitted", group);
  finding.text = "succeeded without a permit in the last 24 hours, so the action can run twice";
  finding.fix = "call ql3_dispatch_permit before the action, outside the application's transaction";
  return finding;
}

void examine_dispatch_halt(Connection& control, Report& report) {
  for (const oncall::Row& row : oncall::fetch(control,
                                              "SELECT reason, halt FROM ql3.dispatch_halted ORDER "
                                              "BY halt IS NULL, since DESC LIMIT 1")) {
    // Every failover and restore halts dispatch, also in a database that only has jobs.
    const bool is_failure = row.has(1) || report.overview.is_dispatch_only;
    Finding finding{is_failure ? Severity::fail : Severity::warn, "halted", "dispatch", {}, row[0]};
    finding.title = "Dispatch is halted";
    finding.state = "halted";
    finding.next = {{}, "explain", {"dispatch", "none"}};
    report.findings.push_back(std::move(finding));
  }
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

void examine_dispatches(Connection& control, Report& report) {
  using oncall::fetch;
  oncall::Overview& overview = report.overview;
  std::vector<Finding>& found = report.findings;
  const oncall::Row access =
      fetch(control,
            "SELECT ql3.may_see('dispatch') AND"
            " pg_catalog.has_table_privilege('ql3.dispatches_open', 'SELECT'),"
            " pg_catalog.quote_literal(pg_catalog.quote_ident(current_user)),"
            " pg_catalog.to_regclass('ql3.dispatch_usage') IS NOT NULL")
          .at(0);
  const bool has_queue = !report.kinds.empty() || !overview.kinds.empty();
  overview.sees_dispatches = access.flag(0);
  if (!overview.sees_dispatches) {
    if (!has_queue) found.push_back(missing_dispatch_profile(access[1]));
    return;
  }
  // The CLI may be upgraded before the extension, which has had these views since 1.5.0.
  const bool has_views = access.flag(2);
  const oncall::Row usage =
      fetch(control, has_views ? "SELECT in_use, unpermitted_successes FROM ql3.dispatch_usage"
                               : "SELECT EXISTS (SELECT FROM ql3.dispatches_open)")
          .at(0);
  overview.is_dispatch_only = usage.flag(0) && !has_queue;
  for (Finding& each : found) {
    if (each.check != "no_queue" || !overview.is_dispatch_only) continue;
    each = {Severity::ok,
            "dispatch_only",
            {},
            {},
            "this database uses only dispatch, which needs no watcher"};
  }
  examine_dispatch_halt(control, report);
  if (!usage.flag(0)) return;

  std::vector<oncall::Row> groups = fetch(
      control, fmt::format(dispatch_groups_query, has_views ? never_permitted_condition : "false"),
      {std::to_string(dispatch_groups_max + 1), oncall::exact_utc_format});
  if (groups.size() > dispatch_groups_max) {
    overview.is_partial = true;
    groups.pop_back();
  }
  std::ranges::transform(groups, std::back_inserter(found), undecided_dispatches);
  if (!has_views) return;
  std::ranges::transform(fetch(control, unpermitted_successes_query, {usage[1]}),
                         std::back_inserter(found), unpermitted_dispatches);
}

}  // namespace ql3::cli::findings
