// Passes the worker's sd_notify() messages on to systemd, which by default accepts them only from
// the process that it started. The worker sends them to the keeper. The outer process repeats those
// of the worker's command, and the keeper those of other descendants, so that the unit's
// NotifyAccess decides as it would without the wrapper.
#pragma once

#include <string>

#include <sys/types.h>

#include "client/base/process.hpp"

namespace ql3::cli::wrapper {

class NotifyRelay {
 public:
  // Does nothing without NOTIFY_SOCKET, or after a warning. To be created by the outer process,
  // which then gets SIGIO when it has a message to repeat.
  NotifyRelay();

  // The worker's NOTIFY_SOCKET; empty if it keeps the inherited one.
  const std::string& address() const { return address_; }
  // Readable when the keeper has work; negative if it never has.
  int from_worker() const { return from_worker_.number(); }

  void relay_in_keeper(pid_t command) const;
  void relay_in_outer() const;
  void remove_socket() const;

 private:
  void listen();

  std::string manager_;
  std::string address_;
  Descriptor from_worker_;
  Descriptor to_outer_;
  Descriptor from_keeper_;
  Descriptor to_manager_;
};

}  // namespace ql3::cli::wrapper
