// Signals for all descendants of this process, including those that left their process group.
// The caller must be a subreaper, so that orphans remain its descendants.
#pragma once

namespace ql3::cli::wrapper {

void signal_descendants(int signal);

// Sends SIGSTOP until no new descendant appears. False if one could not be stopped.
bool stop_descendants();

}  // namespace ql3::cli::wrapper
