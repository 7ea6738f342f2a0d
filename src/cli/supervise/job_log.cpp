#include "cli/supervise/job_log.hpp"

namespace ql3::cli {

std::vector<ClaimedTarget> JobLog::claim(const ClaimRequest& request, const ClaimToken& token,
                                         Clock::Length limit) {
  jobs_.clear();
  std::vector<ClaimedTarget> claimed = claims_.claim(request, token, limit);
  for (const ClaimedTarget& claim : claimed) {
    jobs_[{claim.target.kind, claim.target.id}].columns = claim.target.source.value_or("");
  }
  return claimed;
}

std::vector<Concluded> JobLog::conclude_page(const Holder& holder,
                                             std::span<const Conclusion> conclusions,
                                             Clock::Length limit) {
  // The notices of an earlier call may belong to a transaction that was rolled back.
  notices_.clear();
  std::vector<Concluded> results = claims_.conclude_page(holder, conclusions, limit);
  std::map<std::string_view, std::size_t> namesakes;
  for (const Conclusion& conclusion : conclusions) ++namesakes[conclusion.held.id];
  for (const Conclusion& conclusion : conclusions) {
    const Held& job = conclusion.held;
    JobFacts& facts = jobs_[{job.kind, job.id}];
    facts.evidence = conclusion.evidence;
    facts.fate = notices_.fate_of(job.kind, job.id, namesakes[job.id]);
  }
  return results;
}

void JobLog::job_ended(const TargetReport& report, Level level) {
  const auto entry = jobs_.extract({report.kind, report.id});
  const JobFacts facts = entry ? std::move(entry.mapped()) : JobFacts();
  const bool has_failed = report.end == TargetEnd::concluded && facts.fate == JobFate::failed;
  tell(listener_, has_failed ? Level::warning : level, describe_job_event(report, facts));
}

}  // namespace ql3::cli
