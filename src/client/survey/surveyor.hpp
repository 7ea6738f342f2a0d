// Connects surveys to a RecoverySupervisor. The supervisor claims through this store, which names
// the jobs that the last survey found, and asks the probes again under that claim. A survey by
// itself never decides anything.
#pragma once

#include <condition_variable>
#include <list>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>

#include "client/survey/kind_survey.hpp"
#include "client/survey/split_conclusions.hpp"
#include "client/survey/stored_memory.hpp"

namespace ql3 {

struct SurveyOptions {
  std::string owner;
  Milliseconds interval;
  Milliseconds recheck;
  Milliseconds probe_timeout;
  // False for a run that ends by itself. That claims and reports every job, dead workers' first.
  bool continuous = true;
  bool dry_run = false;
};

// Thread rule: the thread of the passes.
class Surveyor final : public ClaimStore {
 public:
  // Every call but claim() is passed on to `claims`.
  Surveyor(SurveyOptions options, SurveyStore& store, ClaimStore& claims, PresenceQuery presence,
           Tell listener, Clock& clock = boot_clock());
  ~Surveyor() override;

  // Surveys the kind from now on. Returns the probe that the supervisor uses under a claim.
  std::shared_ptr<Probe> add(const std::string& kind, std::shared_ptr<WorkerProbe> probe);

  // Lets a second connection conclude half of each large batch of surveyed jobs.
  void share_conclusions(ConcludeBatch second) { second_connection_ = std::move(second); }

  // Leaves these kinds out of surveys, and resumes all others.
  void suspend(const std::set<std::string>& kinds);

  // Call before each pass. Does nothing while a recent survey's jobs are still being claimed.
  void survey(std::stop_token stop);

  // Whether the latest survey found jobs that have not been claimed yet.
  bool has_candidates() const;
  // How many of those need a claim at once.
  std::size_t urgent_candidates() const;

  // By kind, without the kinds whose latest survey failed or was left out.
  std::map<std::string, JobCounts> job_counts() const;

  // How long to wait before the next survey, unless an event comes first.
  Clock::Length poll_pause() const;

  // Waits until `until`, or until there is reason for an earlier pass. False after `stop`.
  bool wait(Clock::Time until, std::stop_token stop);

  std::vector<ClaimedTarget> claim(const ClaimRequest& request, const ClaimToken& token,
                                   Clock::Length limit) override;
  std::vector<Renewed> renew_page(const Holder& holder, std::span<const Held> held,
                                  Milliseconds lease, Clock::Length limit) override {
    return claims_.renew_page(holder, held, lease, limit);
  }
  std::vector<Settled> settle_page(const Holder& holder, std::span<const Settlement> settlements,
                                   Clock::Length limit) override {
    return claims_.settle_page(holder, settlements, limit);
  }
  std::vector<Concluded> conclude_page(const Holder& holder,
                                       std::span<const Conclusion> conclusions,
                                       Clock::Length limit) override;
  std::vector<GivenBack> give_back(const Holder& holder, std::span<const Held> held,
                                   Clock::Length limit) override {
    return claims_.give_back(holder, held, limit);
  }

 private:
  struct Watched;
  class ConfirmingProbe;

  bool still_stands(Watched& kind, const std::map<std::string, std::string>& pulses);
  bool continue_backlog(Watched& kind, std::stop_token stop);
  KindSurvey::Check worker_check(Watched& kind, std::stop_token stop);
  bool rest(Watched& kind);
  void survey_kind(Watched& kind, std::stop_token stop);
  void report(Watched& kind);
  void note_failure(Watched& kind, const std::exception& error);
  NamedJobs take_candidates(const ClaimRequest& request);
  DatabaseTime database_time();
  UnixTime database_now();
  std::vector<ProbeAnswer> check_workers(Watched& kind, std::span<const Worker> workers,
                                         bool confirm, std::stop_token stop, Clock::Length timeout);
  void interrupt_wait();
  Clock::Time admit_notification();
  bool take_exited_jobs(Watched& kind);
  bool find_exited_jobs();
  bool await_exit(Clock::Time& until, Clock::Time earliest, const std::stop_token& stop);

  const SurveyOptions options_;
  SurveyStore& store_;
  ClaimStore& claims_;
  const PresenceQuery presence_;
  const Tell listener_;
  Clock& clock_;

  std::mutex mutex_;  // guards the next three, which probe threads use too
  bool woken_ = false;
  std::stop_source stop_listening_;
  std::optional<DatabaseTime> time_;
  std::condition_variable changed_;

  bool waited_ = true;
  bool truncated_ = false;  // the last survey may have left out jobs of dead workers
  Clock::Time surveyed_;
  Clock::Time exits_found_;  // by the shortcut between two surveys
  Clock::Length survey_length_{};
  Clock::Time next_notified_survey_;
  // A claim that is repeated after a lost reply names the same jobs.
  std::optional<ClaimToken> last_token_;
  NamedJobs last_jobs_;
  bool claimed_ = false;
  std::size_t batches_ = 0;
  ConcludeBatch second_connection_;
  Clock::Time split_resumes_;
  std::list<Watched> kinds_;
};

}  // namespace ql3
