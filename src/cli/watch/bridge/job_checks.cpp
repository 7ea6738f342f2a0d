#include "cli/watch/bridge/job_checks.hpp"

#include <nlohmann/json.hpp>

#include "cli/base/output.hpp"
#include "client/base/text.hpp"
#include "core/backoff.hpp"

namespace ql3::cli::watch {

namespace {

constexpr std::size_t shared_checks_max = 20'000;
constexpr std::size_t shared_note_max = 200;
// The extension treats a result as out of date after this time.
constexpr Clock::Length overdue_check_life = std::chrono::seconds(60);

}  // namespace

void JobChecks::note(const ClaimedTarget& claim, const Settlement& settlement, Clock::Time now) {
  const Target& job = claim.target;
  checks_.erase(job.id);
  if (settlement.how != disposition::retry || checks_.size() >= shared_checks_max) return;
  const std::chrono::microseconds backoff(
      default_retry_delay(claim.failure_count + 1, /*random_bits=*/UINT64_MAX));
  // The note is ASCII so that no database encoding can reject the whole report.
  checks_.emplace(job.id,
                  Check{{job.kind, job.id, job.run_id, job.status, {}, job.lost_at, {}},
                        ascii_text(clean_text(settlement.note, shared_note_max)),
                        now,
                        now + settlement.delay.value_or(std::chrono::ceil<Milliseconds>(backoff))});
}

void JobChecks::prune(Clock::Time now) {
  std::erase_if(checks_,
                [&](const auto& each) { return now > each.second.due + overdue_check_life; });
}

std::string JobChecks::json(Clock::Time base) const {
  const auto text = [](const std::optional<std::string>& value) {
    return value ? nlohmann::json(*value) : nlohmann::json();
  };
  const auto age = [&](Clock::Time at) {
    return std::chrono::ceil<Milliseconds>(base - at).count();
  };
  nlohmann::json jobs = nlohmann::json::array();
  for (const auto& [id, check] : checks_) {
    jobs.push_back(nlohmann::json::array({id, text(check.job.run_id), text(check.job.status),
                                          text(check.job.lost_at), check.note, age(check.checked),
                                          age(check.due)}));
  }
  nlohmann::json all;
  all["jobs"] = std::move(jobs);
  return json_text(all);
}

}  // namespace ql3::cli::watch
