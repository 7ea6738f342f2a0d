// The healthy jobs that ql3 watch counts, but does not copy to its control database.
#pragma once

#include "cli/oncall/jobs.hpp"

namespace ql3::cli::oncall {

// Rows of kind, jobs and age, and of later columns. Empty without ql3 watch.
std::vector<Row> read_unmirrored_jobs(Connection& connection);
// Whether the watcher of such a row is too old to report the ages and workers of healthy jobs.
bool hides_ages(const Row& unmirrored);
// Whether it has more jobs that are not healthy than it mirrors.
bool leaves_jobs_out(const Row& unmirrored);

// The kind's oldest jobs, mirrored or not. Those that are not mirrored have no attempt.
std::vector<Job> read_oldest_jobs(Connection& connection, const std::string& kind,
                                  std::size_t limit);

// Rows of worker, jobs, reason, the age of the check, and state.
std::vector<Row> read_unmirrored_workers(Connection& connection, const std::string& kind);

// Up to 100. They have no attempt, so no action applies to them.
std::vector<Job> read_oldest_unmirrored(Connection& connection, const std::string& kind);

}  // namespace ql3::cli::oncall
