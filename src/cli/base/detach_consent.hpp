// The question before "ql3 detach" drops a preset's tables.
#pragma once

#include "cli/base/command.hpp"

namespace ql3::cli {

bool was_typed_at_a_prompt();

// Wraps `run`, so that it first asks a user who has typed the command. Scripts written for releases
// without the question are not asked, even if they have a terminal.
Run ask_before_detach(const CLI::App& command, Run run);

}  // namespace ql3::cli
