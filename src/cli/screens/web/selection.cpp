#include "cli/screens/web/selection.hpp"

#include <algorithm>
#include <set>

#include <fmt/format.h>

#include "cli/oncall/queue_facts.hpp"
#include "cli/oncall/table_jobs.hpp"
#include "cli/screens/web/page.hpp"
#include "core/limits.hpp"

namespace ql3::cli::web {

namespace {

// No attempt of a listed job begins with it, because those are hexadecimal.
constexpr std::string_view delayed_attempt_mark = "x";

oncall::Job parse_selection(const std::string& selection, const Fields& fields) {
  const std::size_t first = selection.find(':');
  if (first == std::string::npos) throw HttpError(400, "A selected job has no attempt.");
  const std::string rest = selection.substr(first + 1);
  const std::size_t second = rest.find(':');
  return {.kind = second == std::string::npos ? fields.require("kind")
                                              : percent_decode(rest.substr(second + 1)),
          .id = percent_decode(rest.substr(0, second)),
          .attempt = selection.substr(0, first)};
}

oncall::Job as_job(const std::string& kind, const oncall::DelayedJob& job, bool is_parked) {
  return {.kind = kind,
          .id = job.id,
          .state = is_parked ? "parked" : delayed_state,
          .reason = rejection_text(job),
          .attempt = fmt::format("{}{}{}", delayed_attempt_mark, job.deaths, is_parked ? "p" : ""),
          .needs_force = false,
          .advice = summary_of(job, is_parked)};
}

}  // namespace

std::string selection_of(const oncall::Job& job) {
  return job.attempt + ":" + percent_encode(job.id);
}

std::string selection_with_kind(const oncall::Job& job) {
  return selection_of(job) + ":" + percent_encode(job.kind);
}

std::vector<oncall::Job> selected_jobs(const Fields& fields) {
  std::vector<oncall::Job> jobs;
  for (const std::string& each : fields.all("job")) jobs.push_back(parse_selection(each, fields));
  if (jobs.empty() || jobs.size() > rows_per_page)
    throw HttpError(400, "Select between 1 and 100 jobs.");
  return jobs;
}

std::string hold_field(const std::string& kind, const std::string& id,
                       const std::optional<oncall::Hold>& hold) {
  return selection_with_kind({.kind = kind, .id = id, .attempt = token_of(hold)});
}

bool has_other_hold(const Fields& fields, const std::string& kind, const std::string& id,
                    const std::optional<oncall::Hold>& hold) {
  const std::vector<std::string> shown = fields.all("hold");
  return !shown.empty() && std::ranges::count(shown, hold_field(kind, id, hold)) == 0;
}

bool is_delayed(const oncall::Job& job) { return job.attempt.starts_with(delayed_attempt_mark); }

std::vector<oncall::Job> delayed_jobs(oncall::JobStore& store) {
  const auto delayed = oncall::read_delayed_jobs(oncall::queue_facts(), store.kind());
  std::set<std::string> parked;
  if (!delayed.empty() && store.can_read_logs()) {
    for (const oncall::Target& each : store.select("manual", {}, page_size_max))
      parked.insert(each.id);
  }
  std::vector<oncall::Job> jobs;
  jobs.reserve(delayed.size());
  for (const oncall::DelayedJob& job : delayed)
    jobs.push_back(as_job(store.kind(), job, parked.contains(job.id)));
  return jobs;
}

std::optional<oncall::Job> find_job(oncall::JobStore& store, const std::string& id) {
  if (std::optional<oncall::Job> job = store.find(id)) return job;
  const auto delayed = oncall::find_delayed_job(oncall::queue_facts(), store.kind(), id);
  if (!delayed) return std::nullopt;
  return as_job(store.kind(), *delayed, is_parked(store, *delayed));
}

}  // namespace ql3::cli::web
