// The list of jobs, and search results.
#include <algorithm>
#include <map>
#include <sstream>
#include <utility>

#include "cli/oncall/unmirrored.hpp"
#include "cli/base/remedy.hpp"
#include "cli/screens/web/values.hpp"
#include "client/input/typed_text.hpp"
#include "client/store_error.hpp"

namespace ql3::cli::web {

namespace {

template <class Names>
ValueList select_options(const Names& names, const std::string& selected) {
  ValueList options;
  for (const auto& name : names)
    options.emplace_back(Values{{"name", name}, {"selected", name == selected}});
  return options;
}

std::size_t requested_page(const Fields& fields) {
  const std::string text = fields.find("page").value_or("1");
  if (text.size() > 6 || text[0] == '0' ||
      text.find_first_not_of("0123456789") != std::string::npos) {
    throw HttpError(400, "The page must be a number from 1 to 999999.");
  }
  return std::stoul(text);
}

// One page of the jobs of several kinds, which follow each other.
class JobPage {
 public:
  JobPage(const Visit& visit, std::size_t page)
      : visit_(visit), is_first_(page == 1), to_skip_((page - 1) * jobs_per_page) {}

  void add_kind(const std::string& kind, bool is_last) {
    const Fields& fields = visit_.fields;
    oncall::JobStore& store = visit_.stores.of(kind);
    oncall::JobFilter filter = {.state = fields.find("state"),
                                .search = fields.find("q"),
                                .host = fields.find("host"),
                                .offset = to_skip_,
                                .limit = room_ + 1};
    std::vector<oncall::Job> jobs = store.list(filter);
    if (!jobs.empty()) to_skip_ = 0;
    if (to_skip_ > 0 && !is_last) {
      filter.limit = std::exchange(filter.offset, 0);
      to_skip_ -= store.list(filter).size();
    }
    has_next_ = jobs.size() > room_;
    if (has_next_) jobs.pop_back();
    const std::size_t mirrored = jobs.size();
    if (is_first_ && shows_healthy() && !filter.search && !filter.host)
      oncall::add_oldest_unmirrored(visit_.connection, kind, jobs);
    if (jobs.size() > jobs_per_page) jobs.resize(jobs_per_page);
    room_ -= mirrored;
    healthy_[kind] = static_cast<std::int64_t>(jobs.size() - mirrored);
    ValueList rows;
    for (const oncall::Job& job : jobs) rows.emplace_back(values_of(job));
    if (!rows.empty()) sections_.emplace_back(Values{{"kind", kind}, {"jobs", rows}});
  }

  // "12 more jobs" if ql3 watch leaves that many out of the list.
  ValueList omitted() const {
    if (!shows_healthy()) return {};
    std::int64_t jobs = 0;
    for (const oncall::Row& row : oncall::read_unmirrored_jobs(visit_.connection)) {
      if (const auto shown = healthy_.find(row[0]); shown != healthy_.end())
        jobs += std::max<std::int64_t>(row.number(1) - shown->second, 0);
    }
    if (jobs == 0) return {};
    return {oncall::counted(jobs, "more job")};
  }

  const ValueList& sections() const { return sections_; }
  bool has_next() const { return has_next_; }

 private:
  bool shows_healthy() const { return visit_.fields.find("state").value_or("alive") == "alive"; }

  const Visit& visit_;
  const bool is_first_;
  std::size_t to_skip_;
  std::size_t room_ = jobs_per_page;
  bool has_next_ = false;
  std::map<std::string, std::int64_t> healthy_;  // the unmirrored jobs that are shown, by kind
  ValueList sections_;
};

void search_kind(const Visit& visit, const std::string& kind, const std::string& id,
                 ValueList& found) {
  oncall::JobStore& store = visit.stores.of(kind);
  try {
    if (const auto job = find_job(visit, kind, id)) {
      found.emplace_back(values_of(*job));
    } else if (!store
                    .read_logs("SELECT FROM @history@ WHERE kind = @kind@ AND id = @id@ LIMIT 1",
                               id)
                    .empty()) {
      found.emplace_back(values_of_unlisted(store, id));
    }
  } catch (const StoreError& error) {
    if (error.code() != StoreCode::not_possible) throw;
    found.emplace_back(Values{{"link", "./"},
                              {"name", kind},
                              {"state", "unreadable"},
                              {"summary", with_database_in_use(error.server().message)}});
  }
}

ValueList search_everything(const Visit& visit, const std::string& search) {
  ValueList found;
  for (const std::string& kind : visit.stores.kinds()) search_kind(visit, kind, search, found);
  if (visit.stores.control() != nullptr &&
      oncall::fetch(visit.connection, "SELECT ql3.may_see('dispatch')").at(0).flag(0)) {
    for (const oncall::Attempt& each : oncall::find_attempts(visit.connection, search))
      found.emplace_back(values_of(each));
  }
  return found;
}

// "40,41". Under ql3 watch each lookup waits for the watcher, so only a few are made.
ValueList search_listed_ids(const Visit& visit, const std::string& list) {
  constexpr int listed_ids_max = 10;
  ValueList found;
  if (list.find(',') == std::string::npos) return found;
  std::istringstream parts(list);
  std::string part;
  for (int count = 0; count < listed_ids_max && std::getline(parts, part, ','); ++count) {
    const std::string id(input::trimmed(part));
    if (id.empty()) continue;
    for (const auto& each : search_everything(visit, id)) found.push_back(each);
  }
  return found;
}

}  // namespace

Page jobs_screen(const Visit& visit) {
  const Fields& fields = visit.fields;
  const std::vector<std::string> kinds = visit.stores.kinds();
  if (kinds.empty()) throw HttpError(404, "No source that this role may see is attached.");
  const std::string kind = fields.find("kind").value_or("");
  const std::size_t page = requested_page(fields);
  JobPage jobs(visit, page);
  ValueList unreadable;
  const std::vector<std::string> listed = kind.empty() ? kinds : std::vector{kind};
  for (const std::string& each : listed) {
    try {
      if (!jobs.has_next()) jobs.add_kind(each, each == listed.back());
    } catch (const StoreError& error) {
      // One tenant's damaged queue must not hide the jobs of the others.
      if (listed.size() == 1 || error.sqlstate().empty()) throw;
      unreadable.emplace_back(each + ": " + with_database_in_use(error.server().message));
    }
  }

  QueryFields query = {{"kind", kind}};
  for (const char* const name : {"state", "q", "host"})
    query[name] = fields.find(name).value_or("");
  const auto page_link = [&](std::size_t number) {
    query["page"] = std::to_string(number);
    return link_to("/jobs", query);
  };
  return {"jobs",
          "Jobs",
          {{"kinds", select_options(kinds, kind)},
           {"states", select_options(oncall::job_states, query["state"])},
           {"q", query["q"]},
           {"host", query["host"]},
           {"sections", jobs.sections()},
           {"unreadable", unreadable},
           {"omitted", jobs.omitted()},
           {"page", std::to_string(page)},
           {"here", page_link(page)},
           {"all_selected", fields.find("all").has_value()},
           {"previous", page > 1 ? Value(page_link(page - 1)) : false},
           {"next", jobs.has_next() ? Value(page_link(page + 1)) : false}}};
}

Page search_screen(const Visit& visit) {
  const std::string typed = visit.fields.find("q").value_or("");
  const std::string search(input::trimmed(typed));
  if (search.empty()) return overview_screen(visit);
  // An id may contain any character, so the exact text comes first.
  ValueList found = search_everything(visit, typed);
  if (found.empty() && search != typed) found = search_everything(visit, search);
  if (found.empty()) found = search_listed_ids(visit, search);
  return {"results",
          (found.empty() ? "Nothing matches " : "Results for ") + search,
          {{"items", found}}};
}

}  // namespace ql3::cli::web
