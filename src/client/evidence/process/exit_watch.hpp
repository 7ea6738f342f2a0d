// Reports the exit of a process at once, through a pidfd.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <stop_token>
#include <thread>

#include "client/base/process.hpp"
#include "client/clock.hpp"
#include "client/worker/subscribers.hpp"

namespace ql3 {

// An event only triggers a check, so a process that cannot be watched (before Linux 5.3, or beyond
// a quarter of the descriptor limit) is simply left to polling. Thread rule: any thread.
class ExitWatch {
 public:
  ExitWatch();

  std::shared_ptr<void> subscribe(std::function<void()> wake);

  // Watches the process for at least a minute. Does nothing before the first subscription.
  void watch(std::int64_t pid);

 private:
  struct Watched {
    Descriptor pidfd;
    Clock::Time wanted;
  };

  bool add_to_poll(const Descriptor& descriptor, std::int64_t pid);
  void run(const std::stop_token& stop);

  const Descriptor poll_;
  const Descriptor stop_event_;
  std::size_t capacity_ = 0;
  Subscribers subscribers_;
  std::mutex mutex_;
  std::map<std::int64_t, Watched> watched_;
  std::jthread thread_;
};

}  // namespace ql3
