// The end of a worker: its stop signal, --stop-timeout, and the processes that outlive the command.
#pragma once

#include <optional>
#include <set>
#include <string>

#include "cli/run/launch.hpp"
#include "cli/run/lease.hpp"
#include "cli/run/signal_relay.hpp"
#include "cli/run/worker_tree.hpp"

namespace ql3::cli::wrapper {

class Shutdown {
 public:
  Shutdown(const Launch& launch, WorkerTree& tree, Lease& lease)
      : launch_(launch), tree_(tree), lease_(lease) {}

  void request(int signal);
  // Sends SIGTERM unless a stop signal has come before, and has the tree killed after `grace`.
  void stop_for_job(Milliseconds grace);
  bool is_for_job() const { return grace_end_.has_value(); }
  bool requested() const { return signal_ != 0; }
  // The stop signal was forwarded, unless its sender had already signalled every process.
  void delivered(Addressee addressee);
  // Ctrl-C has reached the command's process group.
  void delivered_by_terminal();

  struct Step {
    std::string reason_to_kill;       // empty: the tree may live on
    std::optional<Clock::Time> next;  // when to call step() again at the latest
  };
  Step step();

 private:
  enum class Reach { nobody, command, group, every_process };

  Step step_with_leftovers(Clock::Time now, int command_status);
  Step step_without_stop_signal(Clock::Time now, Clock::Time ended_at, int command_status);
  bool only_deaf_processes_remain() const;

  const Launch& launch_;
  WorkerTree& tree_;
  Lease& lease_;
  int signal_ = 0;
  Reach reach_ = Reach::nobody;
  // The processes that did not ignore the signal just before they got it, if that is known.
  std::optional<std::set<std::string>> heeding_;
  std::optional<Clock::Time> requested_at_;  // by a signal to the wrapper
  std::optional<Clock::Time> grace_end_;
  std::optional<Clock::Time> command_ended_at_;
  bool leftovers_are_paused_ = false;
};

}  // namespace ql3::cli::wrapper
