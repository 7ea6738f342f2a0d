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
  for (const char* const state : oncall::open_states) {
    const Value link =
        counts[state] > 0 ? Value(link_to("/dispatches", {{"state", state}})) : false;
    cells.emplace_back(
        Values{{"state", state}, {"count", std::to_string(counts[state])}, {"link", link}});
  }
  return cells;
}

// A request may contain any character, so the exact text comes first. `search` becomes the text
// that was used.
oncall::AttemptPage attempts_for(const Visit& visit, const oncall::AttemptFilter& filter,
                                 std::optional<std::string>& search) {
  if (!search) return {oncall::list_attempts(visit.connection, filter)};
  oncall::AttemptPage found = oncall::search_attempts(visit.connection, *search, filter);
  const std::string trimmed(input::trimmed(*search));
  if (!found.attempts.empty() || trimmed == *search) return found;
  search = trimmed;
  if (trimmed.empty()) return {oncall::list_attempts(visit.connection, filter)};
  return oncall::search_attempts(visit.connection, trimmed, filter);
}

Page without_dispatches(const char* obstacle) {
  return {"dispatches", "Dispatches", {{"obstacle", obstacle}}};
}

}  // namespace

Page dispatches_screen(const Visit& visit) {
  const bool is_closed = visit.stores.hides_extension();
  if (!is_closed && (visit.stores.control() == nullptr || watch::is_routed()))
    return without_dispatches("This database stores no dispatches.");
  if (is_closed || !oncall::sees_dispatches(visit.connection))
    return without_dispatches("This login cannot see the dispatches.");

  const Fields& fields = visit.fields;
  const std::size_t page = requested_page(fields);
  const oncall::AttemptFilter filter = {.state = fields.find("state"),
                                        .action = fields.find("action"),
                                        .cause = fields.find("cause"),
                                        .offset = (page - 1) * rows_per_page,
                                        .limit = rows_per_page + 1};
  // The alerts and ql3 status name the standing "overdue".
  if (filter.state && filter.state != "overdue" &&
      std::ranges::count(oncall::open_states, *filter.state) == 0)
    throw HttpError(400, "No open attempt can have this state.");
  std::optional<std::string> search = fields.find("q");
  oncall::AttemptPage found = attempts_for(visit, filter, search);
  const bool has_next = found.attempts.size() > rows_per_page;
  if (has_next) found.attempts.pop_back();
  ValueList rows;
  for (const oncall::Attempt& attempt : found.attempts) rows.emplace_back(values_of(attempt));

  QueryFields query;
  for (const char* const name : {"state", "action", "cause"})
    query[name] = fields.find(name).value_or("");
  query["q"] = search.value_or("");
  Values values = page_links("/dispatches", query, page, has_next);
  values.insert({{"sees_dispatches", true},
                 {"halts", values_of(oncall::read_halts(visit.connection), visit.dsn)},
                 {"counts", standing_counts(visit.connection)},
                 {"states", select_options(oncall::open_states, query["state"])},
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
