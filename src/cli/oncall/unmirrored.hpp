// What ql3 watch knows beyond the extension's views, such as the healthy jobs that it only counts.
#pragma once

#include "cli/oncall/jobs.hpp"

namespace ql3::cli::oncall {

// ql3.history for a FROM clause, without the requeues that the queue's database has not confirmed.
std::string history_of(Connection& connection);

// Rows of kind, jobs, age, the jobs that are neither healthy nor mirrored, and whether only other
// watchers check them. Empty without ql3 watch.
std::vector<Row> read_unmirrored_jobs(Connection& connection);

// Rows for KindCounts::add_group().
std::vector<Row> read_unmirrored_workers(Connection& connection, const std::string& kind);

// Appends up to 100. They have no attempt, so no action applies to them.
void add_oldest_unmirrored(Connection& connection, const std::string& kind, std::vector<Job>& jobs);

}  // namespace ql3::cli::oncall
