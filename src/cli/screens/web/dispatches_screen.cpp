// The list of dispatch attempts.
#include <algorithm>

#include <fmt/format.h>

#include "cli/oncall/open_dispatches.hpp"
#include "cli/routing/routing.hpp"
#include "cli/screens/web/values.hpp"
#include "client/input/typed_text.hpp"

namespace ql3::cli::web {

namespace {

ValueList standing_counts(Connection& connection) {
  auto counts = oncall::count_open_attempts(connection);
  ValueList cells;
  for (const char* const state : oncall::open_standings) {
    const Value link =
        counts[state] > 0 ? Value(link_to("/dispatches", {{"state", state}})) : false;
    cells.emplace_back(
        Values{{"state", state}, {"count", std::to_string(counts[state])}, {"link", link}});
  }
  return cells;
}

// A request may contain any character, so the exact text comes first.
oncall::AttemptPage attempts_for(const Visit& visit, const oncall::AttemptFilter& filter) {
  const std::optional<std::string> typed = visit.fields.find("q");
  if (!typed) return {oncall::list_attempts(visit.connection, filter)};
  oncall::AttemptPage found = oncall::search_attempts(visit.connection, *typed, filter);
  const std::string search(input::trimmed(*typed));
  if (!found.attempts.empty() || search == *typed || search.empty()) return found;
  return oncall::search_attempts(visit.connection, search, filter);
}

Page without_dispatches(const char* obstacle) {
  return {"dispatches", "Dispatches", {{"obstacle", obstacle}}};
}

}  // namespace

Page dispatches_screen(const Visit& visit) {
  if (visit.stores.control() == nullptr || watch::is_routed())
    return without_dispatches("This database stores no dispatches.");
  if (!oncall::sees_dispatches(visit.connection))
    return without_dispatches("This login cannot see the dispatches.");

  const Fields& fields = visit.fields;
  const std::size_t page = requested_page(fields);
  const oncall::AttemptFilter filter = {.standing = fields.find("state"),
                                        .action = fields.find("action"),
                                        .cause = fields.find("cause"),
                                        .offset = (page - 1) * rows_per_page,
                                        .limit = rows_per_page + 1};
  if (filter.standing && std::ranges::count(oncall::open_standings, *filter.standing) == 0)
    throw HttpError(400, "No open attempt can have this state.");
  oncall::AttemptPage found = attempts_for(visit, filter);
  const bool has_next = found.attempts.size() > rows_per_page;
  if (has_next) found.attempts.pop_back();
  ValueList rows;
  for (const oncall::Attempt& attempt : found.attempts) rows.emplace_back(values_of(attempt));

  QueryFields query;
  for (const char* const name : {"state", "q", "action", "cause"})
    query[name] = fields.find(name).value_or("");
  Values values = page_links("/dispatches", query, page, has_next);
  values.insert({{"sees_dispatches", true},
                 {"halts", values_of(oncall::read_halts(visit.connection), visit.dsn)},
                 {"counts", standing_counts(visit.connection)},
                 {"states", select_options(oncall::open_standings, query["state"])},
                 {"q", query["q"]},
                 {"has_attempts", !rows.empty()},
                 {"attempts", rows}});
  if (found.is_capped) {
    values.emplace("scope", capped_request_text);
  } else if (filter.action) {
    values.emplace(
        "scope", fmt::format("These attempts of action {} have the same problem.", *filter.action));
  }
  return {"dispatches", "Dispatches", std::move(values)};
}

}  // namespace ql3::cli::web
