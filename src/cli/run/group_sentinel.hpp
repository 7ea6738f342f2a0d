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

class GroupSentinel {
 public:
  // Forks the sentinel, which writes one byte to `pipe` for each signal. If that fails, signals
  // reach only the worker's command. REQUIRES: all signals are blocked.
  explicit GroupSentinel(int pipe);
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
