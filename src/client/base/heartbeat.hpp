// Repeating in time what keeps a hold on something.
#pragma once

#include <functional>
#include <memory>
#include <thread>

#include "client/clock.hpp"

namespace ql3 {

// Calls `beat` on a thread of its own: first a period after `begun`, then a period after the last
// call began; after a failure sooner, with growing pauses. Ends when `beat` says so, or with the
// object, whose destructor waits for a call in progress.
class Heartbeat {
 public:
  enum class Went { well, badly, over };

  // `beat` is given the time of its call, and must not throw. std::system_error when no thread can
  // be had.
  Heartbeat(Clock& clock, Clock::Time begun, Clock::Length period,
            std::function<Went(Clock::Time now)> beat);

  // No further call is begun.
  void stop() noexcept { thread_.request_stop(); }

  // In a forked child, where the thread does not exist. Its handle is overwritten, because joining
  // or detaching it is undefined there.
  void abandon() noexcept { std::construct_at(&thread_); }

 private:
  std::jthread thread_;
};

}  // namespace ql3
