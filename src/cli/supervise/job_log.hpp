// Logs what happens to each claimed job.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <utility>

#include "cli/base/delivery.hpp"
#include "cli/supervise/fate_notices.hpp"
#include "cli/supervise/job_events.hpp"
#include "client/pass/job_observer.hpp"

namespace ql3::cli {

// Passes every call on to `claims`, and keeps what the log needs to know of the current batch.
// Thread rule: the thread of the passes.
class JobLog final : public ClaimStore, public JobObserver {
 public:
  // Waits for a delivery, logs its jobs, and corrects the report of its pass.
  using Completion = std::function<void(PassReport&)>;

  JobLog(ClaimStore& claims, FateNotices& notices, TakeDelivery take_delivery, Tell listener)
      : claims_(claims),
        notices_(notices),
        take_delivery_(std::move(take_delivery)),
        listener_(std::move(listener)) {}

  // Not empty if the pass that has just ended still waits for a delivery.
  Completion take_completion();

  // Call this once for each pass.
  Presumptions take_presumptions(const PassReport& report);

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
  using Batch = std::map<std::pair<std::string, std::string>, JobFacts>;  // by kind and id

  void log_job(const TargetReport& report, const JobFacts& facts, Level level) const;
  void complete(const Delivery& delivery, Batch& jobs, PassReport& report);

  ClaimStore& claims_;
  FateNotices& notices_;
  const TakeDelivery take_delivery_;
  const Tell listener_;
  Batch jobs_;
  Presumptions presumptions_;
  Delivery delivery_;  // of the current pass
  int incomplete_passes_ = 0;
};

}  // namespace ql3::cli
