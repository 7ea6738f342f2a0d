// Decides which workers are protected.
#pragma once

#include <optional>
#include <span>

#include "cli/findings/finding.hpp"
#include "cli/findings/fleet.hpp"
#include "cli/findings/supervision.hpp"

namespace ql3::cli::findings {

struct SupervisedFleet {
  std::string kind;
  Fleet fleet;
  Supervision supervision;
  std::vector<oncall::JobGroup> running;
};

// What shows that ql3 would recognize a wrapper's jobs.
enum class Proof : std::uint8_t {
  tag_only,
  job,
  marked_row,  // of an application's own table, which may write it for another process
};

// Why ql3 would not recover the running rows that wrapped processes have written, if it would not.
std::optional<Finding> unrecovered_rows_of(const Fleet& fleet);

// Adds what to do instead if the process only records the jobs of others, where that is possible.
std::string unless_recorder(const std::string& fix, const Fleet& fleet);

// What happens to the jobs if the wrapper's container is lost. It is one of those in `fleet`.
Finding protection_of(const Wrapper& wrapper, const Fleet& fleet, Proof proof);

// A warning if the runs that will follow this wrapper's are too short to find that it was lost.
std::optional<Finding> short_runs_of(const Wrapper& wrapper, std::span<const Wrapper* const> all);

// A warning if a live worker may be presumed dead because its wrapper cannot connect.
std::optional<Finding> lockout_of(const Wrapper& wrapper);

// A finding if the worker has gone on after its wrapper's end.
std::optional<Finding> survival_of(const Wrapper& wrapper, const Taker& taker, bool is_connected);

// A wrapper registers with every queue of its database. If there are several, its findings have the
// kinds whose jobs it has taken, or none.
std::vector<Finding> examine_workers(std::span<const SupervisedFleet> queues,
                                     std::span<const Session> sessions,
                                     bool has_unread_queue = false);

// A warning if the process of a job of this worker may have ended under a live wrapper.
std::optional<Finding> ended_process_of(const Worker& worker, const Fleet& fleet);

}  // namespace ql3::cli::findings
