// What a wrapper does once the exit of its worker is recorded. It recovers that worker's jobs, if
// the wrappers recover the queue. After a successful run it may also stay as a witness, because the
// runs of a scheduled command can be too short to presume that a predecessor is dead.
#pragma once

#include <functional>

#include "cli/run/launch.hpp"
#include "cli/run/registry.hpp"

namespace ql3::cli::wrapper {

// Whether the worker may have failed only because a dead predecessor's job is still marked as
// running, as crontabber does. Ask before the exit is recorded, after which its own jobs can be
// requeued.
bool may_be_locked_out(const Launch& launch, Registry& registry, int wait_status,
                       Clock::Length run_time);

enum class Ending {
  finished,  // with status 0 or perhaps locked out, and nothing has asked the worker to stop
  shut_down,
  crashed
};

// Returns within 65 s if the worker has finished, and otherwise within half a second. After a
// shutdown, it takes up to 5 s while a job of that worker awaits a check. A stop signal ends it at
// once. The work may go on in the background, so the caller must exit without using `registry`
// again.
void perform_last_duties(const Launch& launch, Registry& registry, Ending ending,
                         const std::function<bool()>& take_stop_signal);

}  // namespace ql3::cli::wrapper
