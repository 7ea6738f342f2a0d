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

// `has_finished`: the worker has exited with status 0 or may be locked out, and nothing has asked
// it to stop. This then returns within 15 s, and otherwise within half a second. A stop signal ends
// it at once. The work may go on in the background, so the caller must exit without using
// `registry` again.
void perform_last_duties(const Launch& launch, Registry& registry, bool has_finished,
                         const std::function<bool()>& take_stop_signal);

}  // namespace ql3::cli::wrapper
