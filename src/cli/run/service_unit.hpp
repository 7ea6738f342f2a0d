// Makes a wrapped worker look the same to its service manager as an unwrapped one.
#pragma once

#include <atomic>

#include <sys/types.h>

#include "cli/run/notify_relay.hpp"

namespace ql3::cli::wrapper {

// The outer process creates it, and the keeper and the worker inherit it.
class ServiceUnit {
 public:
  ServiceUnit();

  const NotifyRelay& notifications() const { return notifications_; }
  bool was_started_as_unit() const { return final_signal_ != nullptr; }

  // In the worker's process: gives it the notification socket, the watchdog and the sockets of
  // socket activation, which the environment assigns to the outer process.
  void hand_over_environment() const;

  // Ends the keeper or the outer process after the worker's exit was recorded. `needs_restart`: the
  // worker was stopped because of a job.
  [[noreturn]] void exit_like_worker(int wait_status, bool needs_restart) const;
  // Ends the outer process, after the keeper has called exit_like_worker().
  [[noreturn]] void exit_outer(int status) const;

 private:
  pid_t outer_;
  bool is_listener_by_pidfd_ = false;  // LISTEN_PIDFDID names the outer process
  NotifyRelay notifications_;
  // The signal of which the outer process is to die, in shared memory. Null unless systemd has
  // started the outer process.
  std::atomic<int>* final_signal_ = nullptr;
};

}  // namespace ql3::cli::wrapper
