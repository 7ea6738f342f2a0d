// How long one call may run transitions, and how long they may wait for locks (promise 8).
#pragma once

#include "pg/source/transition.hpp"

namespace ql3::pg {

// The rows that a transition has changed stay locked until the commit. So a call may wait for a lock only before the
// first change, and starts no transition later than one second after it.
class call_budget {
 public:
  bool is_used_up() const { return end_ && clock_now() >= *end_; }
  bool has_changed_rows() const noexcept { return end_.has_value(); }

  // For transitions that give up quickly if they meet a lock.
  transition_limits without_waiting() const;
  // For one transition that waits for its locks, at most until `latest`. The same as without_waiting() if it may not.
  transition_limits waiting(instant latest) const;

  // One of these follows each run with these limits.
  void note_change(const transition_limits& limits);
  void note_no_change(const transition_limits& limits, instant began);

  void note_lock_conflict() noexcept { quick_wait_ms_ = minimal_wait_ms; }
  void forbid_waiting() noexcept {
    wait_left_ = 0;
    note_lock_conflict();
  }
  // Starts the second again, for jobs whose time a slow one has taken.
  void extend();

 private:
  static constexpr std::int64_t work_time = one_second;
  // After the first conflict, waits are so short that even a batch of nothing but locked rows is tried in work_time.
  static constexpr int first_wait_ms = 20;
  static constexpr int minimal_wait_ms = 1;

  std::optional<instant> end_;  // set by the first change
  std::int64_t wait_left_ = one_second;
  int quick_wait_ms_ = first_wait_ms;
};

}  // namespace ql3::pg
