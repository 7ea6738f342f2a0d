// The result of a read that can be slow. However often a screen is refreshed, it keeps a backend
// busy for a tenth of the time at most.
#pragma once

#include <chrono>

#include "client/base/caches.hpp"
#include "client/clock.hpp"

namespace ql3::cli::findings {

template <typename Value>
class Paced {
 public:
  template <typename Read>
  const Value& get(Read read) {
    constexpr int period_factor = 10;
    constexpr Clock::Length cheap_read = std::chrono::milliseconds(100);
    if (const Clock::Time began = BootClock::now(); began >= expires_ || discards_caches()) {
      value_ = read();
      const Clock::Length took = BootClock::now() - began;
      if (took > cheap_read) expires_ = began + period_factor * took;
    }
    return value_;
  }

 private:
  Value value_;
  Clock::Time expires_;
};

}  // namespace ql3::cli::findings
