#include "cli/run/service_unit.hpp"

#include <csignal>
#include <cstdlib>
#include <memory>
#include <string>

#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "cli/run/system.hpp"
#include "client/base/process.hpp"

namespace ql3::cli::wrapper {

namespace {

bool variable_names_process(const char* variable, pid_t process) {
  const char* const value = std::getenv(variable);
  return value != nullptr && value == std::to_string(process);
}

// The inode of a pidfd of this process. From Linux 6.9 on, no other process ever has the same.
std::string own_pidfd_id() {
  const Descriptor pidfd(static_cast<int>(syscall(SYS_pidfd_open, getpid(), 0U)));
  struct stat status {};
  return pidfd.open() && fstat(pidfd.number(), &status) == 0 ? std::to_string(status.st_ino) : "";
}

// Every descendant of a unit inherits these variables. systemd sets the first from version 248 on.
bool was_started_by_systemd() {
  if (std::getenv("SYSTEMD_EXEC_PID") != nullptr) {
    return variable_names_process("SYSTEMD_EXEC_PID", getpid());
  }
  return std::getenv("INVOCATION_ID") != nullptr && getppid() == 1;
}

void die_of_signal(int signal) {
  // The worker's core dump is the one that matters.
  prctl(PR_SET_DUMPABLE, 0);
  std::signal(signal, SIG_DFL);
  sigset_t one;
  sigemptyset(&one);
  sigaddset(&one, signal);
  raise(signal);
  sigprocmask(SIG_UNBLOCK, &one, nullptr);
}

}  // namespace

ServiceUnit::ServiceUnit() : outer_(getpid()) {
  const char* const listener = std::getenv("LISTEN_PIDFDID");
  is_listener_by_pidfd_ = listener != nullptr && listener == own_pidfd_id();
  if (!was_started_by_systemd()) return;
  void* const shared = mmap(nullptr, sizeof *final_signal_, PROT_READ | PROT_WRITE,
                            MAP_SHARED | MAP_ANONYMOUS, -1, 0);
  if (shared != MAP_FAILED) {
    final_signal_ = std::construct_at(static_cast<std::atomic<int>*>(shared), 0);
  }
}

void ServiceUnit::hand_over_environment() const {
  if (!notifications_.address().empty()) {
    setenv("NOTIFY_SOCKET", notifications_.address().c_str(), 1);
  }
  for (const char* variable : {"LISTEN_PID", "WATCHDOG_PID", "SYSTEMD_EXEC_PID"}) {
    if (variable_names_process(variable, outer_)) {
      setenv(variable, std::to_string(getpid()).c_str(), 1);
    }
  }
  // From systemd 259 on, sd_listen_fds() returns no socket if this names another process.
  if (is_listener_by_pidfd_) setenv("LISTEN_PIDFDID", own_pidfd_id().c_str(), 1);
}

void ServiceUnit::exit_like_worker(int wait_status, bool needs_restart) const {
  // systemd tells a signal from an exit status: Restart=on-abnormal restarts only after a signal,
  // and SIGTERM is a clean end. SIGKILL causes a restart under every policy for failures.
  if (final_signal_ != nullptr && needs_restart) {
    *final_signal_ = SIGKILL;
  } else if (final_signal_ != nullptr && WIFSIGNALED(wait_status)) {
    *final_signal_ = WTERMSIG(wait_status);
  }
  // Docker's on-failure and its like would not replace a worker that exits with 0 on SIGTERM.
  const int status = shell_status(needs_restart && wait_status == 0 ? SIGTERM : wait_status);
  if (getpid() == outer_) exit_outer(status);
  _exit(status);
}

void ServiceUnit::exit_outer(int status) const {
  notifications_.relay_in_outer();
  notifications_.remove_socket();
  if (final_signal_ != nullptr && *final_signal_ != 0) die_of_signal(*final_signal_);
  _exit(status);
}

}  // namespace ql3::cli::wrapper
