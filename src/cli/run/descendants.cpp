#include "cli/run/descendants.hpp"

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <set>

#include <fcntl.h>
#include <linux/capability.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "cli/run/processes.hpp"
#include "client/base/process.hpp"

namespace ql3::cli::wrapper {

namespace {

bool send_plain_signal(const std::string& name, int signal) {
  if (own_proc_entry() == std::to_string(getpid())) {
    return kill(std::stoi(name), signal) == 0 || errno == ESRCH;
  }
  const Descriptor process(open(("/proc/" + name).c_str(), O_RDONLY | O_CLOEXEC));
  if (!process.open()) return errno == ENOENT || errno == ESRCH;
  return syscall(SYS_pidfd_send_signal, process.number(), signal, nullptr, 0) == 0 ||
         errno == ESRCH;
}

bool has_own_capability(unsigned capability) {
  return ((proc_status_number("self", "CapEff", 16).value_or(0) >> capability) & 1U) != 0;
}

}  // namespace

bool signal_proc_entry(const std::string& name, int signal) {
  if (send_plain_signal(name, signal)) return true;
  // A container may keep only CAP_SETUID, for an entrypoint that switches to the worker's user.
  // Unlike seteuid(), the system call changes the user of this thread alone.
  const auto worker_user = proc_status_number(name, "Uid");
  const uid_t own_user = geteuid();
  if (!worker_user || syscall(SYS_setresuid, -1, *worker_user, -1) != 0) return false;
  const bool sent = send_plain_signal(name, signal);
  syscall(SYS_setresuid, -1, own_user, -1);
  return sent;
}

bool signal_child(pid_t child, int signal) {
  if (kill(child, signal) == 0 || errno == ESRCH) return true;
  return own_proc_entry() == std::to_string(getpid()) &&
         signal_proc_entry(std::to_string(child), signal);
}

void signal_descendants(int signal) {
  for (const ProcessEntry& entry : descendant_proc_entries()) signal_proc_entry(entry.name, signal);
}

bool stop_descendants() {
  std::set<std::string> stopped;
  for (bool found_new = true; found_new;) {
    found_new = false;
    for (const ProcessEntry& entry : descendant_proc_entries()) {
      if (!stopped.insert(entry.name).second) continue;
      found_new = true;
      if (!signal_proc_entry(entry.name, SIGSTOP)) return false;
    }
  }
  return true;
}

std::string obstacle_to_freezing() {
  if (own_proc_entry().empty()) return "/proc is not mounted";
  if (has_own_capability(CAP_KILL)) return {};
  // The switch can come at any time, also after the last renewal before a partition.
  if (has_own_capability(CAP_SETUID)) {
    return "it can switch to another user, and ql3 run lacks CAP_KILL";
  }
  // This saves the scan, because no program can then change the user.
  if (proc_status_number("self", "NoNewPrivs") == 1U) return {};
  const bool reachable = std::ranges::all_of(
      descendant_proc_entries(),
      [](const ProcessEntry& entry) { return entry.ended || send_plain_signal(entry.name, 0); });
  return reachable ? "" : "one of its processes runs as another user";
}

}  // namespace ql3::cli::wrapper
