// Signals for all descendants of this process, including those that left their process group.
// The caller must be a subreaper, so that orphans remain its descendants.
#pragma once

#include <string>

#include <sys/types.h>

namespace ql3::cli::wrapper {

// Both are true if the signal was sent or the process is gone.
bool signal_child(pid_t child, int signal);
bool signal_proc_entry(const std::string& name, int signal);

void signal_descendants(int signal);

// Sends SIGSTOP until no new descendant appears. False if one could not be stopped.
bool stop_descendants();

// Why a descendant could escape a freeze, or the kernel's SIGKILL when this process dies. Empty if
// none can.
std::string obstacle_to_freezing();

}  // namespace ql3::cli::wrapper
