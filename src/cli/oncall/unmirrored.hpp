// The healthy jobs that ql3 watch counts, but does not copy to its control database.
#pragma once

#include "cli/oncall/jobs.hpp"

namespace ql3::cli::oncall {

// Rows of kind, jobs, age, the jobs that are neither healthy nor mirrored, whether only other
// watchers check them, and whether the oldest are reported. Empty without ql3 watch.
std::vector<Row> read_unmirrored_jobs(Connection& connection);

// Rows for KindCounts::add_group().
std::vector<Row> read_unmirrored_workers(Connection& connection, const std::string& kind);

// Appends up to 100. They have no attempt, so no action applies to them.
void add_oldest_unmirrored(Connection& connection, const std::string& kind, std::vector<Job>& jobs);

}  // namespace ql3::cli::oncall
