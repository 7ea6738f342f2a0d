#include "cli/supervise/progress_log.hpp"

#include <algorithm>
#include <vector>

#include <fmt/ranges.h>

namespace ql3::cli {

namespace {

constexpr Clock::Length job_count_period = std::chrono::minutes(5);
constexpr int job_count_burst = 10;

std::string describe_job_counts(const JobCounts& counts) {
  const std::int64_t total = counts.alive + counts.dead + counts.unknown + counts.elsewhere;
  if (total == 0) return "no running jobs";
  std::vector<std::string> parts = {fmt::format("{} alive", counts.alive)};
  if (counts.dead > 0) parts.push_back(fmt::format("{} with a dead worker", counts.dead));
  if (counts.unknown > 0) parts.push_back(fmt::format("{} not verified", counts.unknown));
  if (counts.elsewhere > 0) {
    parts.push_back(fmt::format("{} not checked from this host", counts.elsewhere));
  }
  return fmt::format("{} running job{}: {}", total, total == 1 ? "" : "s", fmt::join(parts, ", "));
}

}  // namespace

void ProgressLog::note_survey(const std::map<std::string, JobCounts>& counts, Clock::Time now) {
  for (const auto& [kind, jobs] : counts) {
    Logged& logged = kinds_[kind];
    std::string text = fmt::format("{} has {}", kind, describe_job_counts(jobs));
    if (text == logged.text) continue;
    if (logged.rested_at - now > (job_count_burst - 1) * job_count_period) continue;
    tell(listener_, Level::info, text);
    logged = {std::move(text), std::max(logged.rested_at, now) + job_count_period};
  }
}

void ProgressLog::note_pass(const PassReport& report) {
  if (report.stopped) return;
  const bool has_failed = report.failed > 0;
  if (!has_passed_) {
    tell(listener_, Level::info,
         has_failed ? "first check had errors; checks continue" : "first check complete");
  } else if (is_failing_ && !has_failed) {
    tell(listener_, Level::info, "checks succeed again");
  }
  has_passed_ = true;
  is_failing_ = has_failed;
}

}  // namespace ql3::cli
