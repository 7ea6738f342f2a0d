// The other jobs that the stop of a worker interrupts, in every queue of the database.
#pragma once

#include "cli/oncall/fate.hpp"
#include "cli/oncall/stop.hpp"
#include "cli/oncall/stores/job_stores.hpp"

namespace ql3::cli::stores {

struct Bystanders {
  std::vector<oncall::Prediction> jobs;  // those that do not run again come first
  std::int64_t unlisted = 0;             // the number of further jobs
  std::vector<std::string> gaps;         // a sentence for each reason why there may be more

  // The sentence that precedes the list.
  std::string heading() const;
  // The list for a terminal, and the gaps.
  std::vector<std::string> lines() const;
};

// `connection` is that of the command. `named` has the jobs for which the worker of `plan`, a reply
// of `store`, is stopped. What cannot be read becomes a gap.
Bystanders find_bystanders(Connection& connection, oncall::JobStore& store,
                           const oncall::StopReply& plan, std::span<const oncall::Job> named);

// A worker that may still run one of these jobs, and that their requeue would fence.
struct FencedWorker {
  std::string notice;
  Bystanders bystanders;
};

// Each worker is returned once, also if the jobs are of several kinds.
std::vector<FencedWorker> find_fenced_workers(Connection& connection, JobStores& stores,
                                              std::span<const oncall::Job> jobs);

}  // namespace ql3::cli::stores
