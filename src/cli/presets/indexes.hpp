// Builds a preset's index without blocking writes. PostgreSQL cannot build the index of a
// partitioned table concurrently, so each partition gets its own, and the install script joins
// them.
#pragma once

#include <string>
#include <vector>

#include "cli/presets/queue.hpp"
#include "client/connection.hpp"

namespace ql3::cli::presets {

// The statements that are still needed. They replace invalid indexes of an interrupted build.
std::vector<std::string> index_statements(Connection& connection, const Queue& queue);

// Runs them, and logs the progress that a second connection reads.
void build_indexes(const ConnectionOptions& database, const Queue& queue);

// Drops the partition indexes that an interrupted attach left without a parent.
void drop_partition_indexes(Connection& connection, const Queue& queue);

}  // namespace ql3::cli::presets
