// What a watcher's supervisor has found, on its way to the thread that synchronizes.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <mutex>
#include <optional>
#include <string>

#include "cli/watch/bridge/job_checks.hpp"
#include "client/survey/store.hpp"

namespace ql3::cli::watch {

// Thread rule: any thread.
class Findings {
 public:
  // The supervisor's reads of the queue. Each can fail while the others work.
  enum class Read { clock, workers, jobs, claimed_jobs };

  // The last complete survey.
  struct Census {
    Clock::Time begun;
    std::int64_t jobs = 0;
    std::int64_t version = 0;  // changes when a job starts or ends
  };

  struct Summary {
    Census census;
    bool has_claimed = false;  // its first pass has begun
    bool is_surveyed = false;  // otherwise a custom probe checks each job
    Clock::Time rest_ends;
    std::string probe_scheme;  // "kubernetes" or "custom"; empty for the process probe alone
    std::int64_t version = 0;  // of the results
    std::optional<Clock::Time> checked;
    std::chrono::seconds valid_for{};
    std::map<Read, std::string> failures;

    // Whether every job has a live wrapper, and most surveys are left out.
    bool is_resting() const { return BootClock::now() < rest_ends; }
  };

  // `probe` is the probe's identity.
  void note_probe(const std::string& kind, const std::string& probe);
  void note_claim(const std::string& kind);
  void note_survey(const std::string& kind);
  void note_batch(const std::string& kind, const SurveyBatch& batch);
  void note_backlog() { backlog_seen_ = BootClock::now(); }
  void note_rest(const std::string& kind);
  void note_results(const std::string& kind, const WorkerResults& results,
                    std::chrono::seconds valid_for);
  // Ignored for a kind that is surveyed.
  void note_job_check(const ClaimedTarget& claim, const Settlement& settlement);
  void note_failure(const std::string& kind, Read read, const std::string& reason);
  void note_success(const std::string& kind, Read read);

  // When a worker was last found dead, or more jobs awaited a requeue than one claim takes.
  Clock::Time backlog_seen() const { return backlog_seen_; }
  Summary summary(const std::string& kind);
  // An array with an array for each worker, in the order of the arguments of ql3_report_workers.
  // With a custom probe, see JobChecks::json(); `checked` is from the kind's summary.
  std::string results_json(const std::string& kind, Clock::Time checked);

 private:
  struct Loads {
    Clock::Time begun;
    std::map<std::string, Workload> current, previous;  // by worker
  };

  std::atomic<Clock::Time> backlog_seen_;
  std::mutex mutex_;
  std::map<std::string, Summary> summaries_;
  std::map<std::string, Loads> loads_;
  std::map<std::string, WorkerResults> results_;
  std::map<std::string, JobChecks> job_checks_;
};

}  // namespace ql3::cli::watch
