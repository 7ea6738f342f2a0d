// Judges running jobs by their outcome, whatever the cause, and open dispatches.
#pragma once

#include "cli/findings/job_source.hpp"
#include "cli/findings/workers.hpp"

namespace ql3::cli::findings {

struct JobExamination {
  const std::string& kind;
  const oncall::KindCounts& counts;
  const SupervisedFleet* workers;  // null for a custom source, and if they cannot be read
  std::span<const Session> sessions;
  oncall::Seconds max_age;
};

// Both throw StoreError.
std::vector<Finding> examine_jobs(const JobExamination& given, JobSource& source);
std::vector<Finding> examine_dispatches(Connection& control, oncall::Overview& overview);

}  // namespace ql3::cli::findings
