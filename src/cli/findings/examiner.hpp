// Reads each fact once, and passes it to the checks, which only decide: see setup.cpp for a queue's
// setup, workers.cpp and protection.cpp for workers, jobs.cpp and waiting.cpp for jobs.
#pragma once

#include <memory>

#include "cli/findings/dispatch_examiner.hpp"
#include "cli/findings/finding.hpp"
#include "cli/findings/paced.hpp"
#include "cli/oncall/queue_facts.hpp"

namespace ql3::cli::findings {

inline constexpr std::int64_t default_max_wait = 300;  // seconds

struct ExaminerOptions {
  oncall::Seconds max_wait = {};  // without it, waiting jobs are only counted
  oncall::Seconds max_age = {};
  // A periodic check has no other way to report a job that ql3 has failed. The bare command after a
  // deploy must not fail, because the deploy itself can end a job that has one attempt.
  oncall::Seconds given_up_fails_for = {};
  std::size_t oldest_jobs = 1;  // of each kind
  bool covers_setup = false;    // also the queues that the control database does not have
  // The overview also gets the queues that have no control database here; see stores::JobStores.
  bool lists_shared_queues = false;
  bool counts_fates = false;
  bool needs_queue = false;         // an overview without any queue is a failure
  bool skips_other_owners = false;  // --own-queues
  std::shared_ptr<ClosedAttempts> closed_attempts = {};  // of a supervisor
};

// Of ql3 web and the text of ql3 status, which therefore have the same headline.
inline ExaminerOptions headline_options(std::size_t oldest_jobs) {
  return {.max_wait = default_max_wait,
          .oldest_jobs = oldest_jobs,
          .covers_setup = true,
          .lists_shared_queues = true,
          .counts_fates = true};
}

// Thread rule: any thread.
class Examiner {
 public:
  Examiner(oncall::QueueFacts& queue, ExaminerOptions options)
      : queue_(queue), options_(std::move(options)) {}

  // `control` has the extension, and may be the queue's database. Throws StoreError if that cannot
  // be read, or without it, the queue's database. Whatever else cannot be read is a finding.
  Report examine(Connection* control);

 private:
  friend class Examination;

  oncall::QueueFacts& queue_;
  const ExaminerOptions options_;
  // These are guarded by the lock of `queue_`.
  std::map<std::string, Paced<inspect::Waiting>> counted_;
  Paced<std::vector<Finding>> other_tenants_;
  DispatchExaminer dispatch_;
};

}  // namespace ql3::cli::findings
