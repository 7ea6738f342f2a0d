// The error of a setup that has found no queue, or one that it cannot use.
#pragma once

#include "cli/setup/setup.hpp"

namespace ql3::cli::watch {

// A sentence that lists the presets' and the registered kinds, or an empty string.
std::string kinds_hint(Connection& queue);

// A queue that cannot be used.
struct Refusal {
  std::string text;         // its table and the reason; empty if there is no such queue
  std::string needed_role;  // empty unless the login is the reason
};

// Without a refusal, this first logs the commands for the tables that may be job tables.
[[noreturn]] void throw_no_queue(Connection& queue, const SetupRequest& request,
                                 const Refusal& refusal, bool has_other_queues);

}  // namespace ql3::cli::watch
