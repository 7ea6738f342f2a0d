#include "cli/run/shutdown.hpp"

#include <chrono>
#include <csignal>
#include <utility>

#include <fmt/format.h>

#include "cli/run/descendants.hpp"
#include "cli/run/signal_relay.hpp"
#include "cli/run/system.hpp"

namespace ql3::cli::wrapper {

namespace {

constexpr const char* left_behind = "its command has exited and left other processes behind";

}  // namespace

void Shutdown::request() {
  if (!requested_at_) requested_at_ = BootClock::now();
}

void Shutdown::forward(int signal) {
  if (is_stop_signal(signal) && !tree_.status()) heirs_.find(tree_.command(), signal);
  tree_.forward(signal);
}

void Shutdown::forward_to_group(int signal) {
  if (is_stop_signal(signal) && !tree_.status()) {
    heirs_.find(tree_.command(), signal);
    heirs_.note_group_signal(tree_.command());
  }
  tree_.forward_to_group(signal);
}

void Shutdown::stop_for_job(Milliseconds grace) {
  // Many workers take a second signal as an order to abandon their jobs.
  if (!requested()) forward(SIGTERM);
  grace_end_ = earliest_time(grace_end_, BootClock::now() + grace);
}

Shutdown::Step Shutdown::step(bool is_frozen) {
  const Clock::Time now = BootClock::now();
  if (grace_end_ && now >= *grace_end_) return {"its grace period has ended", std::nullopt};
  std::optional<Clock::Time> deadline;
  if (requested_at_ && launch_.stop_timeout > Milliseconds(0)) {
    deadline = *requested_at_ + launch_.stop_timeout;
    if (now >= *deadline) {
      return {fmt::format("it did not stop within {} (--stop-timeout)",
                          ql3::to_text(launch_.stop_timeout)),
              std::nullopt};
    }
  }
  const std::optional<int> status = tree_.status();
  Step result = status ? step_with_leftovers(now, *status, is_frozen) : Step{};
  result.next = earliest_time(result.next, earliest_time(deadline, grace_end_));
  return result;
}

Shutdown::Step Shutdown::step_without_stop_signal(Clock::Time now, Clock::Time ended_at,
                                                  int command_status) {
  // If every process is signalled, a launcher can exit before the wrapper's copy arrives.
  const bool crashed = WIFSIGNALED(command_status) && !is_stop_signal(WTERMSIG(command_status));
  const Clock::Time latest = ended_at + SignalRelay::window;
  if (crashed || now >= latest) return {left_behind, std::nullopt};
  // Meanwhile, a program that a failed command fed must not take the end of its input for a
  // success.
  if (command_status != 0 && !std::exchange(leftovers_are_paused_, true)) stop_descendants();
  return {{}, latest};
}

Shutdown::Step Shutdown::step_with_leftovers(Clock::Time now, int command_status, bool is_frozen) {
  if (!command_ended_at_) command_ended_at_ = now;
  if (!requested()) return step_without_stop_signal(now, *command_ended_at_, command_status);
  // Elsewhere the worker would run on, and a signal could make it abandon its job.
  const bool faces_kill = is_in_container_ || is_unit_ || !requested_at_;
  if (faces_kill && heirs_.pass_signal_on()) {
    // The jobs of a frozen worker may be requeued, so none of its programs may run.
    if (!is_frozen) heirs_.resume_fed_programs();
    command_ended_at_.reset();
    return {{}, now + Milliseconds(100)};
  }
  // A container would end here without the wrapper. Killing its processes first lets the wrapper
  // record their end. After a stop by ql3, the platform must be able to replace the worker.
  if (ends_container_ || !requested_at_) {
    return {fmt::format("{}; if one is the worker, start it with exec", left_behind), std::nullopt};
  }
  // KillMode=mixed is about to kill them. Until then, a program that a failed command fed must not
  // take the end of its input for a success.
  if (is_unit_ && command_status != 0 && now < *command_ended_at_ + SignalRelay::window) {
    if (!std::exchange(leftovers_are_paused_, true)) tree_.freeze();
  } else if (!is_frozen && std::exchange(leftovers_are_paused_, false)) {
    signal_descendants(SIGCONT);
  }

  // A program that an entrypoint started with "&" must not keep a dead worker's lease alive. Only a
  // worker has a tagged session, but those of the command need a moment to end.
  if (launch_.stop_timeout == Milliseconds(0)) {
    const Clock::Time since = *command_ended_at_ + std::chrono::milliseconds(500);
    const auto absent_until = lease_.await_tagged_session(since);
    if (absent_until && *absent_until >= since + launch_.leftover_limit()) {
      return {fmt::format("its command has exited, and no remaining process has had a database "
                          "session for {}; --stop-timeout sets another limit",
                          ql3::to_text(launch_.leftover_limit())),
              std::nullopt};
    }
  }
  return {{}, now + std::chrono::milliseconds(500), true};
}

}  // namespace ql3::cli::wrapper
