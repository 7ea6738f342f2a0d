// Which jobs of a claimed batch may wait for a lock (promise 8). A supervisor can settle each job in another session,
// so the turns are read from the history.
#pragma once

#include "pg/recovery/controls.hpp"

namespace ql3::pg {

// For a job whose last transition met a lock: when it last waited in vain, or instant_min if it never has.
std::optional<instant> last_vain_wait(const locked_control& job);

// The turn belongs to the jobs whose last_vain_wait() is the earliest among those that the batch of `claim` still
// holds. Returns that time, or nothing if the batch has already waited in vain.
std::optional<instant> turn_to_wait(const locked_control& claim);

}  // namespace ql3::pg
