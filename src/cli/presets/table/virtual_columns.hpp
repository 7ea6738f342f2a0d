// PostgreSQL 18 does not compute a virtual generated column for a trigger. If --running reads one,
// ql3's trigger sees no job start. Without a trigger, such a column works.
#pragma once

#include "cli/presets/queue.hpp"
#include "client/connection.hpp"

namespace ql3::cli::presets {

// Throws OptionError if `wanted` makes the trigger read a virtual column. One that the installed
// trigger of `queue` already reads is accepted, because deploys repeat the setup.
void reject_virtual_columns(Connection& connection, const Queue& queue, const TableOptions& wanted);

// For a queue that is set up.
void warn_of_virtual_columns(Connection& connection, const Queue& queue);

}  // namespace ql3::cli::presets
