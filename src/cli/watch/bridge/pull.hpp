// Brings the mirror of one kind up to date, one batch of the source at a time.
#pragma once

#include <cstdint>
#include <functional>

#include "cli/queue_db/source.hpp"

namespace ql3::cli::watch {

struct PullOptions {
  // A custom probe sees only mirrored jobs. A survey reads the source itself, so then the mirror
  // needs only as many jobs as an operator can use.
  bool mirrors_all = false;
  bool is_checked_elsewhere = false;
  std::function<void()> between_batches;
};

// Makes the mirror readable, and returns the number of jobs that it lacks. Throws StoreError.
std::int64_t pull_jobs(Connection& control, Remote& queue, const Source& source,
                       const PullOptions& options);

}  // namespace ql3::cli::watch
