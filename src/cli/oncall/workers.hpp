// The workers that have running jobs.
#pragma once

#include "cli/oncall/overview.hpp"

namespace ql3::cli::oncall {

struct WorkerSummary {
  std::string kind;
  WorkerLabel label;
  std::string host;   // may be that of its wrapper
  std::string state;  // the most urgent among its jobs
  std::string evidence;
  Seconds check_age;
  std::int64_t jobs = 0;
  std::vector<Job> oldest = {};  // a few, and only from among the oldest of the kind
};

struct WorkerList {
  std::vector<WorkerSummary> workers;    // those that need attention first, then by oldest job
  std::vector<std::string> gaps;         // why the list is incomplete
  std::vector<std::string> others = {};  // the queues of other roles, beside this role's own
};

inline constexpr std::size_t jobs_read_for_workers = 500;

// The workers of an overview. `control` has the healthy jobs that a watcher has left out of it.
WorkerList list_workers(Overview overview, Connection* control);

}  // namespace ql3::cli::oncall
