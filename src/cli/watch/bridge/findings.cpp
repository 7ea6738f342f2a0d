#include "cli/watch/bridge/findings.hpp"

#include <algorithm>

#include <nlohmann/json.hpp>

#include "cli/base/output.hpp"
#include "client/survey/pg_store.hpp"

namespace ql3::cli::watch {

namespace {

// A rest resumes one pass after a routine survey, which needs a pull only if it has news.
constexpr Clock::Length rest_overhang = std::chrono::seconds(3);

}  // namespace

void Findings::note_probe(const std::string& kind, const std::string& probe) {
  if (probe.starts_with("process:")) return;
  const std::lock_guard lock(mutex_);
  summaries_[kind].probe_scheme = probe.starts_with("kubernetes:") ? "kubernetes" : "custom";
}

void Findings::note_claim(const std::string& kind) {
  const std::lock_guard lock(mutex_);
  summaries_[kind].has_claimed = true;
}

void Findings::note_survey(const std::string& kind) {
  const std::lock_guard lock(mutex_);
  summaries_[kind].is_surveyed = true;
  summaries_[kind].rest_ends =
      std::min(summaries_[kind].rest_ends, BootClock::now() + rest_overhang);
  loads_[kind].begun = BootClock::now();
  loads_[kind].current.clear();
}

void Findings::note_batch(const std::string& kind, const SurveyBatch& batch) {
  const std::lock_guard lock(mutex_);
  Loads& loads = loads_[kind];
  for (const auto& [worker, load] : batch.workers) loads.current[worker].add(load);
  if (batch.next) return;
  Census& census = summaries_[kind].census;
  census = {loads.begun, 0, census.version + (loads.current == loads.previous ? 0 : 1)};
  for (const auto& [worker, load] : loads.current) census.jobs += load.jobs;
  loads.previous.swap(loads.current);
}

void Findings::note_rest(const std::string& kind) {
  const std::lock_guard lock(mutex_);
  summaries_[kind].rest_ends = Clock::Time::max();
}

void Findings::note_results(const std::string& kind, const WorkerResults& results,
                            std::chrono::seconds valid_for) {
  const std::lock_guard lock(mutex_);
  Summary& summary = summaries_[kind];
  if (results_[kind] != results) {
    results_[kind] = results;
    ++summary.version;
    const auto is_dead = [](const auto& each) { return each.second.state == WorkerState::dead; };
    if (std::ranges::any_of(results, is_dead)) note_backlog();
  }
  summary.checked = BootClock::now();
  summary.valid_for = valid_for;
  summary.failures.erase(Read::jobs);  // the survey has ended, perhaps without that read
}

void Findings::note_job_check(const ClaimedTarget& claim, const Settlement& settlement) {
  const std::lock_guard lock(mutex_);
  Summary& summary = summaries_[claim.target.kind];
  if (summary.is_surveyed) return;
  summary.checked = BootClock::now();
  ++summary.version;
  job_checks_[claim.target.kind].note(claim, settlement, *summary.checked);
}

void Findings::note_failure(const std::string& kind, Read read, const std::string& reason) {
  const std::lock_guard lock(mutex_);
  summaries_[kind].failures[read] = reason;
}

void Findings::note_success(const std::string& kind, Read read) {
  const std::lock_guard lock(mutex_);
  summaries_[kind].failures.erase(read);
}

Findings::Summary Findings::summary(const std::string& kind) {
  const std::lock_guard lock(mutex_);
  return summaries_[kind];
}

std::string Findings::results_json(const std::string& kind, Clock::Time checked) {
  const auto time = [](const StartTime& at) { return at ? nlohmann::json(*at) : nlohmann::json(); };
  const std::lock_guard lock(mutex_);
  if (!summaries_[kind].is_surveyed) {
    job_checks_[kind].prune(BootClock::now());
    return job_checks_[kind].json(checked);
  }
  nlohmann::json all = nlohmann::json::array();
  for (const auto& [worker, result] : results_[kind]) {
    all.push_back(nlohmann::json::array({worker, worker_state_name(result.state), result.reason,
                                         time(result.alive_after), time(result.alive_before)}));
  }
  return json_text(all);
}

}  // namespace ql3::cli::watch
