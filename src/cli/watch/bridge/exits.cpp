#include "cli/watch/bridge/exits.hpp"

#include <utility>

#include <fmt/format.h>

#include "cli/base/log.hpp"
#include "client/survey/kind_survey.hpp"

namespace ql3::cli::watch {

namespace {

constexpr std::string_view preset_view_suffix = "_source";
constexpr Clock::Length shortcut_pause = std::chrono::minutes(1);

constexpr const char* recent_exits_query =
    "SELECT incarnation FROM {}_incarnation_states"
    " WHERE incarnation_state NOT IN ('running', 'lapsed')"
    " AND incarnation_ended_at > now() - interval '1 min'";

// The source of --table computes a job's incarnation, so a condition on that would read every job.
// One pass over its narrow records is far cheaper, and needs no index that workers would pay for.
std::string exited_jobs_query(const Source& source, const std::string& prefix,
                              const std::string& incarnations) {
  std::string condition = fmt::format("incarnation = ANY ({}::text[])", incarnations);
  if (source.has_holders) {
    condition = fmt::format(
        "id = ANY (ARRAY(SELECT id FROM {}_attempts WHERE holders && {}::text[] LIMIT {}))", prefix,
        incarnations, KindSurvey::candidates_max);
  }
  return fmt::format(
      "SELECT id::text, to_jsonb(lost_at) #>> '{{}}' FROM {} WHERE {}"
      " AND incarnation_state NOT IN ('running', 'lapsed') LIMIT {}",
      source.view, condition, KindSurvey::candidates_max);
}

}  // namespace

std::optional<std::vector<SurveyedJob>> Exits::read_jobs(Remote& queue, const Source& source) {
  if (!source.is_preset || !source.view.ends_with(preset_view_suffix)) return std::nullopt;
  if (BootClock::now() < resumes_) return std::nullopt;
  const std::string prefix = source.view.substr(0, source.view.size() - preset_view_suffix.size());
  std::vector<SurveyedJob> jobs;
  try {
    const Result dead = queue.call(source, fmt::format(recent_exits_query, prefix));
    const std::set<std::string> before = std::exchange(known_, {});
    std::vector<std::string> news;
    for (int row = 0; row < dead.rows(); ++row) {
      const std::string& incarnation = *known_.emplace(dead.text(row, 0)).first;
      if (!before.contains(incarnation)) news.push_back(incarnation);
    }
    if (news.empty()) return jobs;
    const Result rows = queue.call(source, exited_jobs_query(source, prefix, array_literal(news)));
    for (int row = 0; row < rows.rows(); ++row) {
      jobs.push_back(
          {std::string(rows.text(row, 0)), std::string(rows.text(row, 1)), {}, Claimable::now});
    }
    log::write(log::Rank::debug,
               fmt::format("{}: jobs found by their exit record: {}", source.kind, jobs.size()));
  } catch (const StoreError& error) {
    // The survey must go on, also on a server that is too slow for this.
    if (error.sqlstate().empty()) throw;
    resumes_ = BootClock::now() + shortcut_pause;
    log::write(log::Rank::debug, fmt::format("{}: could not look up the jobs of an exit: {}",
                                             source.kind, failure_reason(error)));
    return std::nullopt;
  }
  return jobs;
}

}  // namespace ql3::cli::watch
