// The survey of one kind: check each worker once, and find the jobs that need a claim.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "client/events.hpp"
#include "client/survey/job_counts.hpp"
#include "client/survey/store.hpp"

namespace ql3 {

// Thread rule: one thread at a time.
class KindSurvey {
 public:
  using Check = std::function<std::vector<ProbeAnswer>(std::span<const Worker>)>;

  using BatchObserver = std::function<void(const SurveyPosition&, const SurveyBatch&)>;

  // Bounds memory. list_more() or the next survey finds the rest.
  static constexpr std::size_t candidates_max = 10'000;

  struct Candidates {
    // The worker looks dead, or is alive again after it was unverifiable.
    std::deque<SurveyedJob> urgent;
    std::deque<SurveyedJob> unverified;
  };

  // `recheck` is the longest time between two reads of the jobs of a worker that is not alive,
  // and how long a job may be unverifiable before it is claimed to record that in its history.
  KindSurvey(std::string kind, SurveyStore& store, Milliseconds recheck, Tell listener);

  // `observe` sees each batch before any worker is checked. Throws what the store, `check` or
  // `observe` throws.
  //
  // A survey of several batches returns early if a wrapper with jobs has died meanwhile, and the
  // next call resumes it.
  Candidates run(const Check& check, Clock::Time now, const BatchObserver& observe = {});
  bool is_interrupted() const { return interrupted_.has_value(); }

  // Checks the workers of the last survey again, without a read of their jobs.
  void check_workers(const Check& check, Clock::Time now);
  // The dead workers' jobs in the next batches that the last survey had no room to list.
  std::deque<SurveyedJob> list_more(Clock::Time now);

  // See SurveyStore::read_exited_jobs(). Empty for a kind that one batch covers.
  std::deque<SurveyedJob> exited_jobs();
  bool is_large() const { return is_large_; }
  // Whether every job of the last survey had a live wrapper, whose death exited_jobs() would find.
  bool is_covered_by_exits() const;
  // Whether every job of the last survey had a live wrapper, and no worker names a process that a
  // probe must keep seeing.
  bool has_only_wrappers() const;

  // For ql3.workers.
  WorkerResults results(Clock::Time now) const;

  // The number of jobs that the last survey read.
  std::int64_t running_jobs() const;
  JobCounts job_counts() const;

 private:
  struct Tracked {
    Workload load;
    std::vector<std::size_t> batches;  // of the latest survey; empty if it had no job then
    Clock::Time last_seen;
    // The states of its oldest and its newest job. They differ when a name was reused.
    std::pair<WorkerState, WorkerState> ends{WorkerState::alive, WorkerState::alive};
    Clock::Time ends_since;
    WorkerResult result;
    std::int64_t listed_alive = 0;  // jobs, at the latest listing
    bool logged_unknown = false;
    Clock::Time oldest_job_since;
    // Its newest job at the previous listing. Newer ones may be short, and are not worth a claim.
    StartTime listed_before;
    // Some of its jobs may be waiting for a retry because they were unverifiable.
    bool was_doubted = false;
    Clock::Time next_listing;
    Clock::Length listing_pause{};
  };
  // Where the live jobs of one worker lie in time, and what is known of the others.
  class Mixture;

  struct Progress {
    std::vector<SurveyPosition> positions;  // the last one is that of the next batch to read
    std::map<std::string, Workload> loads;
  };

  // Returns the jobs for which it has interrupted the reading, if any.
  std::deque<SurveyedJob> read_batches(Progress& progress, const BatchObserver& observe);
  void note_loads(const std::map<std::string, Workload>& loads, Clock::Time now);
  bool needs_listing(const Tracked& worker, Clock::Time now) const;
  Candidates list_jobs(const std::vector<SurveyPosition>& positions, const Check& check,
                       Clock::Time now);
  bool is_past_patience(const Tracked& worker, Clock::Time now) const;
  void sort_jobs(const std::string& identity, std::vector<SurveyedJob>& jobs, const Check& check,
                 Clock::Time now, Candidates& found, Mixture& mixture) const;
  void log_changes();

  const std::string kind_;
  SurveyStore& store_;
  const Milliseconds recheck_;
  const Tell listener_;
  std::map<std::string, Tracked> workers_;
  std::optional<Progress> interrupted_;
  std::deque<SurveyPosition> unlisted_;
  bool is_large_ = false;
  bool has_shortcut_ = false;
};

}  // namespace ql3
