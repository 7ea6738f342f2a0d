// Logs what happens to each claimed job.
#pragma once

#include <map>
#include <string>
#include <utility>

#include "cli/supervise/fate_notices.hpp"
#include "cli/supervise/job_events.hpp"
#include "client/pass/job_observer.hpp"

namespace ql3::cli {

// Passes every call on to `claims`, and keeps what the log needs to know of the current batch.
// Thread rule: the thread of the passes.
class JobLog final : public ClaimStore, public JobObserver {
 public:
  JobLog(ClaimStore& claims, FateNotices& notices, Tell listener)
      : claims_(claims), notices_(notices), listener_(std::move(listener)) {}

  void job_ended(const TargetReport& report, Level level) override;

  std::vector<ClaimedTarget> claim(const ClaimRequest& request, const ClaimToken& token,
                                   Clock::Length limit) override;
  std::vector<Concluded> conclude_page(const Holder& holder,
                                       std::span<const Conclusion> conclusions,
                                       Clock::Length limit) override;
  std::vector<Renewed> renew_page(const Holder& holder, std::span<const Held> held,
                                  Milliseconds lease, Clock::Length limit) override {
    return claims_.renew_page(holder, held, lease, limit);
  }
  std::vector<Settled> settle_page(const Holder& holder, std::span<const Settlement> settlements,
                                   Clock::Length limit) override {
    return claims_.settle_page(holder, settlements, limit);
  }
  std::vector<GivenBack> give_back(const Holder& holder, std::span<const Held> held,
                                   Clock::Length limit) override {
    return claims_.give_back(holder, held, limit);
  }

 private:
  ClaimStore& claims_;
  FateNotices& notices_;
  const Tell listener_;
  std::map<std::pair<std::string, std::string>, JobFacts> jobs_;  // by kind and id
};

}  // namespace ql3::cli
