// Checks the start times of a source against when its jobs appear.
//
// The probes conclude that a worker is dead if its PID, container or pod is younger than the job.
// A started_at that is too early therefore requeues a live job, again after every start. Local time
// west of UTC in a `timestamp` column does that, and so does the time at which the job was enqueued
// or first attempted.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>

#include "client/survey/store.hpp"

namespace ql3 {

// Notes in `memory` the workers whose jobs appear later than their start times allow, so that other
// and later supervisors know as well. Thread rule: one thread at a time.
class StartTimeAudit {
 public:
  // `now` reads the database's clock.
  StartTimeAudit(std::string kind, SurveyStore& store, WorkerMemory& memory,
                 std::function<UnixTime()> now);

  // Call before a survey's first read, and then with each of its batches.
  void begin_survey();
  void note_batch(const SurveyPosition& position, const SurveyBatch& batch);

 private:
  using Workloads = std::map<std::string, Workload>;

  void inherit_lateness(const SurveyBatch& batch);
  bool is_late(const StartTime& started, const Workload& before) const;
  Workload previous_load(const std::string& identity, const Workload& load);
  void note_late_jobs(const std::string& identity, const std::vector<SurveyedJob>& jobs,
                      const Workload& before);

  const std::string kind_;
  SurveyStore& store_;
  WorkerMemory& memory_;
  const std::function<UnixTime()> now_;
  UnixTime begun_{};
  Workloads current_;
  // Of the last complete survey. A job that it lacked cannot have started before `earliest_start_`.
  std::optional<UnixTime> earliest_start_;
  Workloads previous_;
  std::optional<Workloads> previous_by_name_;
};

// As probe.check(), but a worker whose start times are contradicted is not called dead if it could
// be alive by the time at which its job appeared.
std::vector<ProbeAnswer> check_with_audited_times(WorkerProbe& probe,
                                                  std::span<const Worker> workers,
                                                  const WorkerCheck& how, UnixTime now);

}  // namespace ql3
