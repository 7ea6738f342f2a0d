// An operator's request to stop the worker of one attempt, with or without the extension.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "cli/oncall/fate.hpp"
#include "cli/oncall/source_session.hpp"
#include "client/duration.hpp"

namespace ql3::cli::oncall {

inline constexpr Milliseconds default_stop_grace = std::chrono::seconds(25);
inline constexpr Milliseconds stop_grace_max = std::chrono::hours(1);

struct StopReply {
  std::string result;
  std::string worker = {};  // its tag, host and process ID
  std::string incarnation = {};
  std::vector<std::string> other_jobs = {};  // the first 100 in the job's own queue
  std::int64_t other_count = 0;
  bool is_stoppable = true;  // its wrapper takes requests
  // After a check: the workers that a requeue without this stop would fence, and so stop too.
  std::vector<StopReply> fenced = {};
};

class WorkerStop {
 public:
  // `job` needs only its kind, id and attempt.
  WorkerStop(JobStore& store, Job job);

  // Changes nothing. The result is "eligible", or a rejection.
  StopReply check() { return request("dry run", default_stop_grace, true); }
  // The result is "requested", or a rejection.
  StopReply request(const std::string& reason, Milliseconds grace, bool dry_run = false);
  // REQUIRES: request() has succeeded.
  std::string progress();

 private:
  std::string call_queue(const std::string& call, const std::string& reason);

  Connection* extension_;
  Job job_;
  std::string request_;
  // Without the extension:
  std::optional<SourceSession> queue_;
  std::optional<Job> attempt_;
};

// What a result means, for any but "eligible" and "requeued".
std::string stop_result_text(const std::string& result);
// What the stop does to the job that it names, in a sentence or two.
std::string stopped_job_text(const Prediction& prediction);

}  // namespace ql3::cli::oncall
