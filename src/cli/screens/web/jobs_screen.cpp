// The list of jobs.
#include <algorithm>
#include <map>
#include <utility>

#include "cli/oncall/unmirrored.hpp"
#include "cli/base/remedy.hpp"
#include "cli/screens/web/values.hpp"
#include "client/input/typed_text.hpp"
#include "client/store_error.hpp"

namespace ql3::cli::web {

namespace {

constexpr std::array<const char*, 6> shown_job_states = {"alive", "unchecked", "unknown",
                                                         "dead",  "parked",    delayed_state};

// A pasted text often ends with a space.
Parameter typed_filter(const Fields& fields, const char* name) {
  const std::string typed = fields.find(name).value_or("");
  const std::string text(input::trimmed(typed));
  return text.empty() ? Parameter() : text;
}

oncall::JobFilter requested_filter(const Fields& fields) {
  return {.state = fields.find("state"),
          .search = typed_filter(fields, "q"),
          .host = typed_filter(fields, "host"),
          .only_unrecorded = fields.find("unrecorded").has_value(),
          .worker_key = fields.find("worker")};
}

// One page of the jobs of several kinds, which follow each other. A kind's delayed jobs come first.
class JobPage {
 public:
  JobPage(const Visit& visit, std::size_t page)
      : visit_(visit),
        filter_(requested_filter(visit.fields)),
        is_first_(page == 1),
        to_skip_((page - 1) * rows_per_page) {}

  void add_kind(const std::string& kind, bool is_last) {
    oncall::JobStore& store = visit_.stores.of(kind);
    std::vector<oncall::Job> jobs = delayed_part(store);
    if (jobs.size() <= room_ && filter_.state != delayed_state)
      std::ranges::move(listed_part(store, room_ - jobs.size(), is_last), std::back_inserter(jobs));
    has_next_ = jobs.size() > room_;
    if (has_next_) jobs.resize(room_);
    const std::size_t mirrored = jobs.size();
    if (is_first_ && shows_healthy() && !filter_.search && !filter_.selects_workers())
      oncall::add_oldest_unmirrored(visit_.connection, kind, jobs);
    if (jobs.size() > rows_per_page) jobs.resize(rows_per_page);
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
  bool shows_healthy() const { return filter_.state.value_or("alive") == "alive"; }

  std::vector<oncall::Job> delayed_part(oncall::JobStore& store) {
    if (filter_.selects_workers()) return {};
    std::vector<oncall::Job> jobs = delayed_jobs(store);
    std::erase_if(jobs, [&](const oncall::Job& job) {
      return filter_.state.value_or(job.state) != job.state ||
             (filter_.search && !input::contains_in_any_case(job.id, *filter_.search) &&
              !input::contains_in_any_case(job.reason, *filter_.search));
    });
    const std::size_t skipped = std::min(to_skip_, jobs.size());
    jobs.erase(jobs.begin(), jobs.begin() + static_cast<std::ptrdiff_t>(skipped));
    to_skip_ -= skipped;
    return jobs;
  }

  // It has one job more than `room` if there is a next page.
  std::vector<oncall::Job> listed_part(oncall::JobStore& store, std::size_t room, bool is_last) {
    oncall::JobFilter filter = filter_;
    filter.offset = to_skip_;
    filter.limit = room + 1;
    std::vector<oncall::Job> jobs = store.list(filter);
    if (!jobs.empty()) to_skip_ = 0;
    if (to_skip_ > 0 && !is_last) {
      filter.limit = std::exchange(filter.offset, 0);
      to_skip_ -= store.list(filter).size();
    }
    return jobs;
  }

  const Visit& visit_;
  const oncall::JobFilter filter_;
  const bool is_first_;
  std::size_t to_skip_;
  std::size_t room_ = rows_per_page;
  bool has_next_ = false;
  std::map<std::string, std::int64_t> healthy_;  // the unmirrored jobs that are shown, by kind
  ValueList sections_;
};

}  // namespace

Page jobs_screen(const Visit& visit) {
  const Fields& fields = visit.fields;
  const std::vector<std::string> kinds = visit.stores.kinds();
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
  for (const char* const name : {"state", "q", "host", "unrecorded", "worker"})
    query[name] = typed_filter(fields, name).value_or("");
  const std::vector<std::string> hidden = visit.stores.hidden_queues();
  Values values = page_links("/jobs", query, page, jobs.has_next());
  values.insert({{"kinds", select_options(kinds, kind)},
                 {"has_kinds", !kinds.empty()},
                 {"states", select_options(shown_job_states, query["state"])},
                 {"q", query["q"]},
                 {"host", query["host"]},
                 {"unrecorded", !query["unrecorded"].empty()},
                 {"one_worker", !query["worker"].empty()},
                 {"sections", jobs.sections()},
                 {"has_sections", !jobs.sections().empty()},
                 {"unreadable", unreadable},
                 {"hidden_queues", ValueList(hidden.begin(), hidden.end())},
                 {"omitted", jobs.omitted()},
                 {"all_selected", fields.find("all").has_value()}});
  return {"jobs", "Jobs", std::move(values)};
}

}  // namespace ql3::cli::web
