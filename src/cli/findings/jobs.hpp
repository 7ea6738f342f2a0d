// Judges running jobs by their outcome, whatever the cause.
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

// Throws StoreError.
std::vector<Finding> examine_jobs(const JobExamination& given, JobSource& source);

}  // namespace ql3::cli::findings
