// The latest result of a custom probe for each job, for the operators on other hosts.
#pragma once

#include <map>
#include <string>

#include "client/claims.hpp"

namespace ql3::cli::watch {

// For one kind. Thread rule: one thread at a time.
class JobChecks {
 public:
  // Any other end of a claim than a retry removes the job's result.
  void note(const ClaimedTarget& claim, const Settlement& settlement, Clock::Time now);

  // The object that ql3_cache.load_job_checks reads. Its times are in milliseconds before `base`.
  std::string json(Clock::Time base) const;

  // Removes the results of jobs that are long overdue for a check, and so have probably finished.
  void prune(Clock::Time now);

 private:
  struct Check {
    Target job;
    std::string note;
    Clock::Time checked;
    Clock::Time due;
  };

  std::map<std::string, Check> checks_;  // by id
};

}  // namespace ql3::cli::watch
