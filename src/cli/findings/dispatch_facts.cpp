#include "cli/findings/dispatch_facts.hpp"

#include <fmt/format.h>

#include "cli/oncall/dispatches.hpp"
#include "cli/oncall/overview.hpp"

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

DispatchGroup dispatch_group_in(const oncall::Row& row) {
  return {row[0], row.number(1), row[2], row[3]};
}

}  // namespace

DispatchFacts read_dispatch_facts(Connection& control) {
  using oncall::fetch;
  const oncall::Row access =
      fetch(control,
            "SELECT ql3.may_see('dispatch') AND"
            " pg_catalog.has_table_privilege('ql3.dispatches_open', 'SELECT'),"
            " pg_catalog.quote_literal(pg_catalog.quote_ident(current_user)),"
            " pg_catalog.to_regclass('ql3.dispatch_usage') IS NOT NULL")
          .at(0);
  DispatchFacts facts;
  facts.is_visible = access.flag(0);
  facts.role = access[1];
  if (!facts.is_visible) return facts;

  for (const oncall::Row& halt : fetch(control,
                                       "SELECT reason, halt FROM ql3.dispatch_halted"
                                       " ORDER BY halt IS NULL, since DESC LIMIT 1")) {
    facts.halt_reason = halt[0];
    facts.is_halted_by_operator = halt.has(1);
  }
  // The CLI may be upgraded before the extension, which has had these views since 1.5.0.
  const bool has_views = access.flag(2);
  const oncall::Row usage =
      fetch(control, has_views ? "SELECT in_use, unpermitted_successes FROM ql3.dispatch_usage"
                               : "SELECT EXISTS (SELECT FROM ql3.dispatches_open)")
          .at(0);
  facts.is_in_use = usage.flag(0);
  if (!facts.is_in_use) return facts;

  const std::string groups =
      fmt::format(dispatch_groups_query, has_views ? never_permitted_condition : "false");
  for (const oncall::Row& row : fetch(
           control, groups, {std::to_string(dispatch_groups_max + 1), oncall::exact_utc_format})) {
    facts.undecided.push_back({.group = dispatch_group_in(row),
                               .cause = row[4],
                               .standing = row[5],
                               .commonest_detail = row[6],
                               .has_other_details = row.number(7) > 1,
                               .first_claim = row[8],
                               .last_claim = row[9]});
  }
  facts.has_more_undecided = facts.undecided.size() > dispatch_groups_max;
  if (facts.has_more_undecided) facts.undecided.pop_back();
  if (!has_views) return facts;
  for (const oncall::Row& row : fetch(control, unpermitted_successes_query, {usage[1]})) {
    facts.unpermitted.push_back(dispatch_group_in(row));
  }
  return facts;
}

}  // namespace ql3::cli::findings
