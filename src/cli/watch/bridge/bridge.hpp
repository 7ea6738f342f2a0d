// The stores of a supervisor whose jobs are in one database and whose claims are in another.
// bridge_survey.cpp reads workers, sightings and presence; bridge_claims.cpp claims and concludes.
#pragma once

#include <functional>
#include <future>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "cli/queue_db/stop_script.hpp"
#include "cli/base/delivery.hpp"
#include "cli/watch/bridge/exits.hpp"
#include "cli/watch/bridge/findings.hpp"
#include "cli/watch/bridge/outbox.hpp"
#include "cli/watch/bridge/pulses.hpp"
#include "cli/watch/bridge/read_ahead.hpp"
#include "cli/watch/bridge/side_reads.hpp"
#include "cli/queue_db/source.hpp"
#include "client/pg_claim_store.hpp"
#include "client/survey/pg_store.hpp"
#include "client/survey/presence.hpp"

namespace ql3::cli::watch {

// Thread rule: claims and surveys on one thread, heartbeats on one thread at a time, the rest on
// any.
class Bridge final : public SurveyStore, public ClaimStore {
 public:
  Bridge(const ConnectionOptions& queue, const ConnectionOptions& control,
         const std::vector<Source>& sources, std::string watcher, Findings& findings);

  // A Presence::Exchange: watchers with separate control databases meet in the queue's database.
  Presence::Places heartbeat(const std::string& owner, std::span<const Presence::Duty> duties);

  // An OverrunCheck::StopOverdue.
  std::string stop_overdue(const std::string& kind) {
    if (pulses_.is_vacant(kind)) return {};
    const Source& source = sources_.at(kind);
    return std::string(queue_.call(Scope::shared(source), stop_overdue_script(source)).text(0, 0));
  }

  // A TakeDelivery.
  Delivery take_delivery() { return std::exchange(delivery_, {}); }

  DatabaseTime read_clock() override;
  SurveyBatch read_workers(const std::string& kind, const SurveyPosition& from) override;
  JobsByWorker read_jobs(const std::string& kind, const SurveyPosition& from,
                         std::span<const std::string> workers) override;
  bool report(const std::string& owner, const std::string& kind, std::chrono::seconds valid_for,
              const WorkerResults& results) override;
  SightingsByName read_sightings(const std::string& kind,
                                 std::span<const std::string> names) override;
  void record_sightings(const std::string& kind, const SightingsByName& sightings,
                        std::span<const std::string> used_names) override;
  std::optional<std::vector<SurveyedJob>> read_exited_jobs(const std::string& kind) override {
    return exits_[kind].read_jobs(queue_, sources_.at(kind));
  }
  std::map<std::string, std::string> read_pulses() override { return pulses_.read(); }
  void note_rest(const std::string& kind) override { findings_.note_rest(kind); }
  void listen_for_exits() override { queue_.listen(exit_channel); }
  bool await_exit(Clock::Time until, std::stop_token stop) override {
    return queue_.await_notification(until, std::move(stop));
  }

  void expect_claims(const std::string& kind, const std::deque<SurveyedJob>& jobs) override {
    read_ahead_[kind].expect(jobs);
  }
  std::vector<ClaimedTarget> claim_jobs(const ClaimRequest& request, const NamedJobs& jobs,
                                        const ClaimToken& token, Clock::Length limit) override;
  std::vector<ClaimedTarget> claim(const ClaimRequest& request, const ClaimToken& token,
                                   Clock::Length limit) override {
    return claim_jobs(request, {}, token, limit);
  }
  // Returns `concluded` only for jobs that the real transition has changed, unless it leaves a
  // delivery to take.
  std::vector<Concluded> conclude_page(const Holder& holder,
                                       std::span<const Conclusion> conclusions,
                                       Clock::Length limit) override;
  std::vector<Renewed> renew_page(const Holder& holder, std::span<const Held> held,
                                  Milliseconds lease, Clock::Length limit) override {
    return claims_.renew_page(holder, held, lease, limit);
  }
  std::vector<Settled> settle_page(const Holder& holder, std::span<const Settlement> settlements,
                                   Clock::Length limit) override;
  std::vector<GivenBack> give_back(const Holder& holder, std::span<const Held> held,
                                   Clock::Length limit) override {
    return claims_.give_back(holder, held, limit);
  }

 private:
  // Jobs of one kind, and their rows as the queue's database returned them for the current claim.
  struct FreshRows {
    std::vector<std::string> ids;
    std::vector<std::string> lost_ats;
    Parameter json;
  };

  // A failure makes the kind unreadable, until the same read succeeds.
  Result read(const Source& source, Findings::Read what, const std::string& statements) {
    return read(source, what, [&] { return queue_.call(source, statements); });
  }
  Result read(const Source& source, Findings::Read what, const std::function<Result()>& query);
  // After a failure the size is unknown.
  Source sized(const Source& source) {
    const Findings::Summary found = findings_.summary(source.kind);
    return source.sized_for(found.failures.empty() ? found.census.jobs : 0);
  }
  void refresh(const Source& source, FreshRows& rows);
  std::map<std::string, std::string> confirm(const Source& source, const FreshRows& named,
                                             const std::vector<ClaimedTarget>& claimed);
  QueueCall verdict_call(const Source& source);
  Delivery start_delivery(const Source& source, const std::string& verdicts);

  std::map<std::string, Source> sources_;
  const std::string watcher_;
  Findings& findings_;
  const ConnectionOptions queue_options_;
  Remote queue_;
  std::optional<Remote> heartbeats_;
  std::map<std::string, ReadAhead> read_ahead_;  // by kind
  std::map<std::string, Exits> exits_;           // by kind
  Pulses pulses_{queue_, sources_};
  SideReads side_reads_;
  std::vector<ClaimedTarget> last_claim_;
  PgSurveyStore surveys_;
  PgClaimStore claims_;
  Connection control_;
  Delivery delivery_;
  // Last, because its destructor waits for a thread that uses the other members.
  std::shared_future<Parameter> last_reply_;
};

}  // namespace ql3::cli::watch
