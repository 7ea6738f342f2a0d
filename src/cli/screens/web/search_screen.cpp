// Search results.
#include <algorithm>
#include <map>
#include <set>
#include <sstream>

#include <fmt/ranges.h>

#include "cli/base/remedy.hpp"
#include "cli/oncall/open_dispatches.hpp"
#include "cli/oncall/queue_facts.hpp"
#include "cli/routing/request.hpp"
#include "cli/routing/routing.hpp"
#include "cli/screens/web/values.hpp"
#include "client/input/typed_text.hpp"
#include "client/store_error.hpp"

namespace ql3::cli::web {

namespace {

// No ID, request or item is longer.
constexpr std::size_t search_term_max = 255;

class Search {
 public:
  explicit Search(const Visit& visit) : visit_(visit) {}

  // Returns whether any term matches.
  bool find(std::vector<std::string> terms) {
    terms_ = terms;
    for (const std::string& kind : visit_.stores.kinds()) find_jobs(kind, terms);
    std::erase_if(terms, [](const std::string& term) { return term.size() > search_term_max; });
    if (visit_.stores.control() != nullptr && oncall::sees_dispatches(visit_.connection)) {
      for (const std::string& term : terms) find_attempts(term);
    } else if (visit_.stores.control() != nullptr && !watch::is_routed()) {
      find_own_attempts(terms);
    }
    return !matched_.empty();
  }

  Page page(const std::string& search) const {
    ValueList notes(notes_.begin(), notes_.end());
    for (const std::string& hidden : visit_.stores.hidden_queues())
      notes.emplace_back(hidden + ".");
    std::vector<std::string> missing = terms_;
    std::erase_if(missing, [&](const std::string& term) { return matched_.contains(term); });
    if (!missing.empty()) {
      notes.emplace_back(fmt::format(
          "Not found: {}. A job that is not running is found only while the table of a preset or "
          "of --table has its row, and a finished dispatch only by its request or UUID, until it "
          "is pruned.",
          fmt::join(missing, ", ")));
    }
    return {"results",
            (matched_.empty() ? "Nothing matches " : "Results for ") + search,
            {{"items", items_}, {"notes", notes}}};
  }

 private:
  static bool is_remembered(oncall::JobStore& store, const std::string& id) {
    const char* const query = "SELECT FROM @history@ WHERE kind = @kind@ AND id = @id@ LIMIT 1";
    return !store.read_logs(query, id).empty() ||
           !oncall::queue_facts()->state_in_queue(store.kind(), id).empty();
  }

  void add(const std::string& term, const Values& item) {
    matched_.insert(term);
    items_.emplace_back(item);
  }

  void find_jobs(const std::string& kind, const std::vector<std::string>& keys) {
    oncall::JobStore& store = visit_.stores.of(kind);
    std::vector<std::string> ids;
    std::map<std::string, std::string> key_of;
    for (const std::string& key : keys) {
      const std::string id = oncall::queue_facts()->id_of(kind, key);
      if (id.size() <= search_term_max) key_of[ids.emplace_back(id)] = key;
    }
    try {
      mirror_jobs(visit_, kind, ids);
      for (const std::string& id : ids) {
        if (const auto job = find_job(store, id)) {
          add(key_of[id], values_of(*job));
        } else if (is_remembered(store, id)) {
          add(key_of[id], values_of_unlisted(store, id));
        }
      }
    } catch (const StoreError& error) {
      if (error.code() != StoreCode::not_possible) throw;
      notes_.insert(
          fmt::format("Cannot search {}: {}", kind, with_database_in_use(error.server().message)));
    }
  }

  void find_attempts(const std::string& term) {
    oncall::AttemptPage found =
        oncall::search_attempts(visit_.connection, term, {.limit = rows_per_page + 1});
    if (found.is_capped) notes_.insert(capped_request_text);
    if (found.attempts.size() > rows_per_page) {
      found.attempts.pop_back();
      notes_.insert(fmt::format("The Dispatches screen finds the other attempts of {}.", term));
    }
    for (const oncall::Attempt& attempt : found.attempts) add(term, values_of(attempt));
  }

  // The runtime profile finds the attempts that its role may read, as ql3 explain does.
  void find_own_attempts(const std::vector<std::string>& terms) {
    try {
      for (const std::string& term : terms) {
        for (const oncall::Attempt& attempt : oncall::find_attempts(visit_.connection, term))
          add(term, values_of(attempt));
      }
      notes_.insert("This login finds a dispatch only by its request or its UUID.");
    } catch (const StoreError& error) {
      if (error.code() != StoreCode::denied) throw;
      notes_.insert("This login cannot see the dispatches, so they were not searched.");
    }
  }

  const Visit& visit_;
  std::vector<std::string> terms_;
  std::set<std::string> matched_;
  ValueList items_;
  std::set<std::string> notes_;
};

// "40, 41 42"
std::vector<std::string> listed_terms(std::string list) {
  std::ranges::replace(list, ',', ' ');
  std::istringstream words(list);
  std::vector<std::string> parts;
  std::set<std::string> seen;
  for (std::string word; words >> word;) {
    if (seen.insert(word).second) parts.push_back(word);
  }
  if (parts.size() > rows_per_page) throw HttpError(400, "Search for at most 100 IDs at once.");
  return parts;
}

}  // namespace

Page search_screen(const Visit& visit) {
  const std::string typed = visit.fields.find("q").value_or("");
  const std::string text(input::trimmed(typed));
  if (text.empty()) return overview_screen(visit);
  Search search(visit);
  // An ID may contain any character, so the exact text comes first.
  if (search.find({typed}) || (text != typed && search.find({text}))) return search.page(text);
  if (const auto terms = listed_terms(text); terms != std::vector{text}) search.find(terms);
  return search.page(text);
}

}  // namespace ql3::cli::web
