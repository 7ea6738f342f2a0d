// Tells the keeper which signals were sent to the wrapper's whole process group, as dumb-init,
// supervisord's stopasgroup and `timeout` send them. Without the wrapper, those reach the worker's
// children too. A process cannot tell such a signal from one that is meant for it alone, and the
// keeper must stay outside the group, so this takes a second member of the group.
#pragma once

#include <string_view>

#include <sys/types.h>

namespace ql3::cli::wrapper {

// Added to a signal's number in the keeper's pipe if the sentinel has received the signal.
inline constexpr int group_signal_flag = 0x80;

// The work of the sentinel in the wrapper's group. It writes one byte to `pipe` for each signal.
// Without it, signals reach only the worker's command.
void report_group_signals(int pipe);
// The group of a container's first process has no number that kill() accepts.
bool can_signal_own_group();

class GroupSentinel {
 public:
  // Forks a sentinel that calls `work` with its only descriptor, unless that is -1.
  // REQUIRES: all signals are blocked.
  GroupSentinel(void (*work)(int), int descriptor);
  ~GroupSentinel();
  GroupSentinel(const GroupSentinel&) = delete;
  GroupSentinel& operator=(const GroupSentinel&) = delete;
  GroupSentinel(GroupSentinel&&) = delete;
  GroupSentinel& operator=(GroupSentinel&&) = delete;

 private:
  pid_t process_ = -1;
};

// "pkill ql3" must signal only the outer process, or it would pass for a signal to every process.
// The worker's command stays in the title, because "pkill -f" for it does signal every process.
void retitle_helper_process(std::string_view title);

}  // namespace ql3::cli::wrapper
