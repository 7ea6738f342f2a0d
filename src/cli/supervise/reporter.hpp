// ql3 watch --report-only: the metrics, --notify and --on-recovery, for queues that others recover.
// It stores no presence and no result, so nothing takes it for a supervisor.
#pragma once

#include "cli/supervise/options.hpp"

namespace ql3::cli {

// Runs until a signal, and returns the exit code. `options` has one queue's database, which is also
// in `dsns` if a kind is attached to its extension.
int report_only(SuperviseOptions options);

}  // namespace ql3::cli
