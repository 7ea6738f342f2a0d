// How many jobs one statement reads from a source. A slow server gets smaller batches.
#pragma once

#include <algorithm>
#include <chrono>

#include "client/clock.hpp"

namespace ql3::cli::watch {

class BatchSize {
 public:
  static constexpr int largest = 20'000;

  int jobs() const { return jobs_; }

  void note_timeout() {
    jobs_ = std::max(jobs_ / 4, smallest);
    grows_at_ = BootClock::now() + growth_interval;
  }

  // A batch must not grow between the read of its workers and that of their jobs.
  void begin_round() {
    if (jobs_ == largest || BootClock::now() < grows_at_) return;
    jobs_ = std::min(2 * jobs_, largest);
    grows_at_ = BootClock::now() + growth_interval;
  }

 private:
  static constexpr int smallest = 50;
  static constexpr std::chrono::minutes growth_interval{10};

  int jobs_ = largest;
  Clock::Time grows_at_;
};

}  // namespace ql3::cli::watch
