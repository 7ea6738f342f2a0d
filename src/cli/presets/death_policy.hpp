// What a queue's settings do to a job whose workers keep dying.
#pragma once

#include <string>

#include "cli/presets/queue.hpp"

namespace ql3::cli::presets {

// Warns if the delay has no effect on this queue.
void set_last_attempt_delay(Milliseconds delay, Queue& queue);

// Up to three lines for the setup's summary.
std::string describe_death_policy(const Queue& queue);

}  // namespace ql3::cli::presets
