#include "cli/supervise/job_log.hpp"

#include "client/pass/decision.hpp"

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
  if (incomplete_passes_ == 0) notices_.clear();
  std::vector<Concluded> results = claims_.conclude_page(holder, conclusions, limit);
  if (take_delivery_) delivery_ = take_delivery_();
  std::map<std::string_view, std::size_t> jobs_with_same_id;
  for (const Conclusion& conclusion : conclusions) ++jobs_with_same_id[conclusion.held.id];
  for (const Conclusion& conclusion : conclusions) {
    const Held& job = conclusion.held;
    JobFacts& facts = jobs_[{job.kind, job.id}];
    facts.evidence = conclusion.evidence;
    if (std::string rule = presumption_rule_in(facts.evidence); !rule.empty()) {
      presumptions_[{job.kind, job.id}] = std::move(rule);
    }
    facts.fate = notices_.fate_of(job.kind, job.id, jobs_with_same_id[job.id]);
  }
  return results;
}

Presumptions JobLog::take_presumptions(const PassReport& report) {
  Presumptions taken;
  for (const TargetReport& job : report.targets) {
    if (presumptions_.empty()) break;
    taken.insert(presumptions_.extract({job.kind, job.id}));
  }
  return taken;
}

void JobLog::job_ended(const TargetReport& report, Level level) {
  if (delivery_) return;
  const auto entry = jobs_.extract({report.kind, report.id});
  const JobFacts facts = entry ? std::move(entry.mapped()) : JobFacts();
  log_job(report, facts, level);
}

JobLog::Completion JobLog::take_completion() {
  if (!delivery_) return {};
  ++incomplete_passes_;
  return std::bind_front(&JobLog::complete, this, std::exchange(delivery_, {}),
                         std::exchange(jobs_, {}));
}

void JobLog::complete(const Delivery& delivery, Batch& jobs, PassReport& report) {
  --incomplete_passes_;
  std::map<std::string, Concluded> outcomes;
  try {
    outcomes = delivery();
  } catch (const StoreError& error) {
    tell(listener_, Level::warning, error.what());
    ++report.failed;
    if (!report.error) report.error = error;
  }
  for (TargetReport& job : report.targets) {
    const auto found = outcomes.find(job.id);
    const Concluded outcome = found == outcomes.end() ? Concluded::stale : found->second;
    if (outcome != Concluded::concluded) {
      job.end = outcome == Concluded::failed ? TargetEnd::retry : TargetEnd::stale;
      if (outcome == Concluded::failed) job.note.insert(0, transition_failed_note);
      job.listed = true;
      ++report.remaining;
      report.safe = false;
    }
    JobFacts& facts = jobs[{job.kind, job.id}];
    facts.fate = notices_.fate_of(job.kind, job.id, 1);
    notices_.forget(job.id);
    log_job(job, facts, Level::info);
  }
}

void JobLog::log_job(const TargetReport& report, const JobFacts& facts, Level level) const {
  const bool has_failed = report.end == TargetEnd::concluded && facts.fate == JobFate::failed;
  if (report.end == TargetEnd::stale && facts.fate == JobFate::waiting) level = Level::debug;
  tell(listener_, has_failed ? Level::warning : level, describe_job_event(report, facts));
}

}  // namespace ql3::cli
