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

// One finding for the suspect jobs of each host, the largest first.
std::vector<Finding> examine_job_groups(const JobExamination& given);

// Adds examples to those, and looks for long jobs and crash loops. Throws StoreError.
std::vector<Finding> examine_jobs(const JobExamination& given, JobSource& source);

// For a table with only --fail. A retry is a new row there, so no limit of deaths ends a crash
// loop. Throws StoreError.
std::vector<Finding> examine_crashes(const std::string& kind, JobSource& source);

}  // namespace ql3::cli::findings
