// The database calls of a survey. This folder lets a supervisor watch workers and claim only the
// jobs that need a decision.
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <span>
#include <stop_token>
#include <string>
#include <vector>

#include "client/claims.hpp"
#include "client/worker/worker_probe.hpp"

namespace ql3 {

// ISO 8601 in UTC with six decimals, so that texts sort as times do. Absent if the source has none.
using StartTime = std::optional<std::string>;

// Where a batch begins: after this job, or at the start of the source.
struct SurveyPosition {
  std::optional<std::string> lost_at;
  std::optional<std::string> id;
};

// The jobs of one worker, in summary.
struct Workload {
  std::int64_t jobs = 0;
  StartTime first_started;
  StartTime last_started;

  void add(const Workload& part) {
    jobs += part.jobs;
    if (part.first_started && (!first_started || part.first_started < first_started)) {
      first_started = part.first_started;
    }
    last_started = std::max(last_started, part.last_started);
  }

  bool operator==(const Workload&) const = default;
};

struct SurveyBatch {
  // A worker is the JSON text of its identity columns.
  std::vector<std::pair<std::string, Workload>> workers;
  std::optional<SurveyPosition> next;
};

enum class Claimable { now, early, no };

struct SurveyedJob {
  std::string id;
  std::string lost_at;
  StartTime started;
  Claimable claimable;
};

using JobsByWorker = std::map<std::string, std::vector<SurveyedJob>>;

enum class WorkerState { elsewhere, unknown, dead, alive };

// A row of ql3.workers.
struct WorkerResult {
  WorkerState state = WorkerState::alive;
  std::string reason;
  StartTime alive_after;
  StartTime alive_before;

  bool operator==(const WorkerResult&) const = default;
};

using WorkerResults = std::map<std::string, WorkerResult>;
using SightingsByName = std::map<std::string, std::vector<Sighting>>;

// The arguments that ql3_claim_jobs adds to a claim.
struct NamedJobs {
  std::vector<std::string> surveyed_kinds;
  std::vector<std::string> kinds;
  std::vector<std::string> ids;
  std::vector<std::string> lost_ats;
  std::size_t urgent = 0;
};

// The functions of `ql3 run` notify this channel when an incarnation's record becomes evidence.
inline constexpr char exit_channel[] = "ql3_incarnation";

// Every call throws StoreError and may be repeated. Thread rule: any thread.
class SurveyStore {
 public:
  // The server's limit for each array of workers or sightings.
  static constexpr std::size_t array_max = 20'000;

  virtual ~SurveyStore() = default;

  virtual DatabaseTime read_clock() = 0;
  virtual SurveyBatch read_workers(const std::string& kind, const SurveyPosition& from) = 0;
  virtual JobsByWorker read_jobs(const std::string& kind, const SurveyPosition& from,
                                 std::span<const std::string> workers) = 0;
  virtual std::vector<ClaimedTarget> claim_jobs(const ClaimRequest& request, const NamedJobs& jobs,
                                                const ClaimToken& token, Clock::Length limit) = 0;
  // False if nothing was stored and the report must be repeated.
  virtual bool report(const std::string& owner, const std::string& kind,
                      std::chrono::seconds valid_for, const WorkerResults& results) = 0;
  virtual SightingsByName read_sightings(const std::string& kind,
                                         std::span<const std::string> names) = 0;
  virtual void record_sightings(const std::string& kind, const SightingsByName& sightings,
                                std::span<const std::string> used_names) = 0;

  // A shortcut past a long survey: the jobs of the wrappers that have been found dead since the
  // previous call. It may miss some, which a survey then finds. nullopt if the kind has no such
  // shortcut at present. Thread rule: that of the claims.
  virtual std::optional<std::vector<SurveyedJob>> read_exited_jobs(const std::string& /*kind*/) {
    return std::nullopt;
  }

  // By kind, a text that changes whenever one of its wrapped workers may have died. A kind is
  // missing if it has no such text, or has workers without a wrapper. Throws nothing.
  virtual std::map<std::string, std::string> read_pulses() { return {}; }
  // The kind's survey is left out because its pulse is unchanged.
  virtual void note_rest(const std::string& /*kind*/) {}

  // Precedes claim_jobs(), on its thread, with the jobs that the claims after it will name.
  virtual void expect_claims(const std::string& /*kind*/, const std::deque<SurveyedJob>& /*jobs*/) {
  }

  // Subscribes to `exit_channel` where that is possible. Repeating the call costs nothing.
  virtual void listen_for_exits() {}
  // Returns true once a notification has arrived since the previous call. Returns false after
  // `until` or `stop`, and at once without a subscription. Other calls wait meanwhile.
  virtual bool await_exit(Clock::Time /*until*/, std::stop_token /*stop*/) { return false; }
};

}  // namespace ql3
