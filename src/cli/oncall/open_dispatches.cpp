#include "cli/oncall/open_dispatches.hpp"

#include <fmt/format.h>

#include "core/dispatch_result.hpp"

namespace ql3::cli::oncall {

namespace {

constexpr const char* undecided_attempts_template = R"sql(
SELECT o.attempt, o.request_uid, o.item, o.action, o.standing, o.state, o.detail, o.claimed_at,
       CASE WHEN o.conflict THEN 'conflict'
            WHEN o.detail LIKE '{interrupted}%{left_running}%' THEN 'left_running'
            WHEN o.writer_outcome = 'unknown' THEN 'unclear'
            WHEN o.state = 'claimed' AND (SELECT a.never_permitted FROM ql3.dispatch_attempts AS a
                                           WHERE a.attempt = o.attempt) THEN 'abandoned'
            ELSE 'silent' END AS cause,
       CASE WHEN o.writer_outcome = 'unknown' AND NOT o.conflict
            THEN (SELECT a.check_at FROM ql3.dispatch_attempts AS a WHERE a.attempt = o.attempt)
       END AS check_at
  FROM ql3.dispatches_open AS o
 WHERE o.standing NOT IN ('claimed', 'in flight') OR o.writer_outcome = 'unknown'
 UNION ALL
SELECT a.attempt, a.request_uid, a.item, a.action, a.state, a.state, a.detail, a.claimed_at,
       'unsent', a.check_at
  FROM ql3.dispatch_attempts AS a WHERE a.state = 'not_sent' AND {releasable})sql";

constexpr const char* unpermitted_attempts_query = R"sql(
SELECT attempt, request_uid, item, action, state AS standing, state, detail, claimed_at,
       'unpermitted' AS cause
  FROM ql3.dispatch_attempts
 WHERE attempt = ANY ((SELECT unpermitted_successes FROM ql3.dispatch_usage)::uuid[]))sql";

// Attempt::is_unpermitted, for a row of `attempts`. Only an overdue one needs it.
constexpr const char* is_unpermitted_column = R"sql(
CASE WHEN standing = 'overdue'
     THEN (SELECT a.never_permitted AND a.writer_outcome IS NULL FROM ql3.dispatch_attempts AS a
            WHERE a.attempt = attempts.attempt) END IS TRUE)sql";

constexpr const char* attempt_page_template = R"sql(
SELECT attempt, request_uid, item, standing, state, action, detail, {age} AS age,
       {is_unpermitted} AS is_unpermitted
  FROM ({attempts}) AS attempts
 WHERE ($1::text IS NULL OR standing = $1::text
        OR standing = 'overdue'
           AND $1::text = CASE WHEN {is_unpermitted} THEN 'claimed' ELSE 'unknown' END)
   AND ($2::text IS NULL OR coalesce(action, '(pruned)') = $2::text)
   AND ($3::text IS NULL OR cause = $3::text)
 ORDER BY claimed_at, attempt LIMIT {limit} OFFSET {offset})sql";

// ql3_find_dispatches returns at most 100 attempts, so the open ones of a request are added.
constexpr std::size_t found_attempts_max = 100;
constexpr const char* searched_attempts_query = R"sql(
SELECT DISTINCT ON (attempt) *, NULL::text AS cause FROM (
  SELECT attempt, request_uid, item, standing, state, action, detail, claimed_at
    FROM ql3.ql3_find_dispatches($4::text)
   UNION ALL
  SELECT attempt, request_uid, item, standing, state, action, detail, claimed_at
    FROM ql3.dispatches_open WHERE $4::text IN (item, request_uid, attempt::text)) AS found)sql";

std::string attempts_with_cause(const Parameter& cause) {
  if (!cause) return "SELECT *, NULL::text AS cause FROM ql3.dispatches_open";
  return *cause == unpermitted_cause ? unpermitted_attempts_query : undecided_attempts_query();
}

std::vector<Attempt> read_attempt_page(Connection& connection, const std::string& source,
                                       const AttemptFilter& filter, const Parameter& search) {
  const std::string query =
      fmt::format(attempt_page_template, fmt::arg("age", age_of("claimed_at")),
                  fmt::arg("attempts", source), fmt::arg("is_unpermitted", is_unpermitted_column),
                  fmt::arg("limit", filter.limit), fmt::arg("offset", filter.offset));
  std::vector<Parameter> parameters = {filter.state, filter.action, filter.cause};
  if (search) parameters.push_back(search);
  std::vector<Attempt> attempts;
  for (const Row& row : fetch(connection, query, parameters)) {
    Attempt& attempt = attempts.emplace_back();
    attempt.uuid = row.text("attempt");
    attempt.request = row.text("request_uid");
    attempt.item = row.text("item");
    attempt.standing = row.text("standing");
    attempt.state = row.text("state");
    attempt.action = row.text("action");
    attempt.detail = row.text("detail");
    attempt.age = row.age("age");
    attempt.is_unpermitted = row.flag("is_unpermitted");
  }
  return attempts;
}

}  // namespace

std::string undecided_attempts_query() {
  return fmt::format(undecided_attempts_template, fmt::arg("interrupted", interrupted_mark),
                     fmt::arg("left_running", left_running_mark),
                     fmt::arg("releasable", release_candidates));
}

std::vector<Attempt> list_attempts(Connection& connection, const AttemptFilter& filter) {
  return read_attempt_page(connection, attempts_with_cause(filter.cause), filter, {});
}

AttemptPage search_attempts(Connection& connection, const std::string& search,
                            const AttemptFilter& filter) {
  const std::vector<Row> found =
      fetch(connection, "SELECT FROM ql3.ql3_find_dispatches($1::text)", {search});
  return {read_attempt_page(connection, searched_attempts_query, filter, search),
          found.size() == found_attempts_max};
}

std::map<std::string, std::int64_t> count_open_attempts(Connection& connection) {
  std::map<std::string, std::int64_t> counts;
  const std::string query = fmt::format(
      "SELECT standing, NOT permitted AND {}, pg_catalog.count(*)"
      " FROM ql3.dispatches_open AS attempts GROUP BY 1, 2",
      is_unpermitted_column);
  for (const Row& row : fetch(connection, query))
    counts[plain_state(row[0], row.flag(1))] += row.number(2);
  return counts;
}

}  // namespace ql3::cli::oncall
