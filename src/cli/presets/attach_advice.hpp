// What an attach tells the user about the queue.
#pragma once

#include <string>

#include "cli/base/command.hpp"
#include "cli/presets/known_queues.hpp"
#include "cli/presets/script.hpp"

namespace ql3::cli::presets {

// Before an upgrade that makes the wrappers enforce a stored --max-runtime.
void warn_of_activated_limit(const DatabaseOptions& database, Queue queue, RunAs run_as);

// After the installation. Leaves out what was printed for another of the `known` queues.
void print_advice(const Queue& queue, const std::string& table_summary, bool is_setup,
                  bool install_only, KnownQueues& known);

}  // namespace ql3::cli::presets
