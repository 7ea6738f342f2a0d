// The workers that have running jobs.
#pragma once

#include "cli/oncall/jobs.hpp"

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
  std::vector<WorkerSummary> workers;  // those that need attention first, then by oldest job
  std::vector<std::string> gaps;       // why the list is incomplete
};

// Without a kind, those of all kinds that the role may see.
WorkerList read_workers(Connection& connection, const Parameter& kind);

}  // namespace ql3::cli::oncall
