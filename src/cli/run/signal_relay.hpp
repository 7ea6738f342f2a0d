// Decides which of the wrapper's signals the worker still needs. Heroku, and systemd by default,
// signal every process, and many workers abort their jobs at a second SIGTERM. Such a signal also
// reaches the keeper directly, whereas one that is meant for the wrapper reaches only the outer
// process. One for the process group also reaches the sentinel (group_sentinel.hpp). This class
// performs no I/O.
#pragma once

#include <chrono>
#include <deque>
#include <map>
#include <optional>

#include "client/clock.hpp"

namespace ql3::cli::wrapper {

// To whom the sender addressed a signal.
enum class Addressee { wrapper, group, every_process };

class SignalRelay {
 public:
  // The longest time between the copies of one signal. Forwarding is delayed by as much.
  static constexpr std::chrono::milliseconds window{250};

  struct Due {
    int signal;
    Addressee addressee;
  };

  void receive_from_outer(int signal, Clock::Time now) { pending_.push_back({signal, now}); }
  void receive_directly(int signal, Clock::Time now) { direct_[signal] = now; }
  void receive_in_group(int signal, Clock::Time now) { in_group_[signal] = now; }

  // Returns each signal of the outer process once, in order, when its window has passed.
  std::optional<Due> take(Clock::Time now);
  std::optional<Clock::Time> next() const;

 private:
  struct Pending {
    int signal;
    Clock::Time at;
  };

  std::deque<Pending> pending_;
  std::map<int, Clock::Time> direct_;
  std::map<int, Clock::Time> in_group_;
};

}  // namespace ql3::cli::wrapper
