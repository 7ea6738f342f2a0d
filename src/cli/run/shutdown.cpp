#include "cli/run/shutdown.hpp"

#include <algorithm>
#include <chrono>
#include <csignal>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "cli/run/descendants.hpp"
#include "cli/run/processes.hpp"
#include "cli/run/system.hpp"

namespace ql3::cli::wrapper {

void Shutdown::request(int signal) {
  if (!requested_at_) requested_at_ = BootClock::now();
  if (!requested()) heeding_ = descendants_heeding(signal);
  signal_ = signal;
}

void Shutdown::stop_for_job(Milliseconds grace) {
  grace_end_ = earliest_time(grace_end_, BootClock::now() + grace);
  // Many workers take a second signal as an order to abandon their jobs.
  if (requested()) return;
  signal_ = SIGTERM;
  heeding_ = descendants_heeding(SIGTERM);
  tree_.forward(SIGTERM);
  delivered(Addressee::wrapper);
}

void Shutdown::delivered(Addressee addressee) {
  const bool by_sender = addressee == Addressee::every_process;
  const bool to_group = addressee == Addressee::group && !tree_.status();
  if (by_sender) heeding_.reset();
  reach_ =
      by_sender ? Reach::every_process : std::max(reach_, to_group ? Reach::group : Reach::command);
}

void Shutdown::delivered_by_terminal() { reach_ = std::max(reach_, Reach::group); }

Shutdown::Step Shutdown::step() {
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
  Step result = status ? step_with_leftovers(now, *status) : Step{};
  result.next = earliest_time(result.next, earliest_time(deadline, grace_end_));
  return result;
}

// A worker may ignore further signals while it finishes its jobs. A pipe's reader gets no signal,
// so neither it nor its descendants will end.
bool Shutdown::only_deaf_processes_remain() const {
  if (!heeding_) return false;
  const std::set<std::string> heeding_now = descendants_heeding(signal_);
  const std::vector<ProcessEntry> remaining = descendant_proc_entries();
  std::set<std::string> readers;
  for (const ProcessEntry& entry : remaining) {
    if (tree_.readers().contains(entry.name) || readers.contains(entry.parent)) {
      readers.insert(entry.name);
    } else if (heeding_now.contains(entry.name) || heeding_->contains(entry.name)) {
      return false;
    }
  }
  return !remaining.empty();
}

Shutdown::Step Shutdown::step_without_stop_signal(Clock::Time now, Clock::Time ended_at,
                                                  int command_status) {
  // If every process is signalled, a launcher can exit before the wrapper's copy arrives.
  const bool crashed = WIFSIGNALED(command_status) && !is_stop_signal(WTERMSIG(command_status));
  const Clock::Time latest = ended_at + SignalRelay::window;
  if (crashed || now >= latest) {
    return {"its command has exited and left other processes behind", std::nullopt};
  }
  // Meanwhile, a program that a failed command fed must not take the end of its input for a
  // success.
  if (command_status != 0 && !std::exchange(leftovers_are_paused_, true)) stop_descendants();
  return {{}, latest};
}

Shutdown::Step Shutdown::step_with_leftovers(Clock::Time now, int command_status) {
  if (!command_ended_at_) command_ended_at_ = now;
  if (!requested()) return step_without_stop_signal(now, *command_ended_at_, command_status);
  if (std::exchange(leftovers_are_paused_, false)) signal_descendants(SIGCONT);

  // On SIGTERM, `npm start` exits at once and leaves the real worker running. That worker gets the
  // signal too, and the time to finish its jobs. Each launcher that it ends leaves further orphans.
  if (reach_ == Reach::command) {
    tree_.forward_to_new_orphans(signal_, WorkerTree::Orphans::all);
  } else if (reach_ == Reach::group) {
    tree_.forward_to_new_orphans(signal_, WorkerTree::Orphans::outside_group);
  }
  // A program that an entrypoint started with "&" must not keep a dead worker's lease alive.
  const bool is_stuck = reach_ != Reach::nobody && only_deaf_processes_remain();
  if (is_stuck && tree_.readers().empty()) {
    return {"its command has exited, and the remaining processes ignore the stop signal",
            std::nullopt};
  }
  const std::optional<Clock::Time> readers_due = tree_.readers().end_unfed(is_stuck);
  // Nor must one that handles the signal and continues. Only a worker has a tagged session, but
  // those of the command need a moment to end.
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
  return {{}, earliest_time(readers_due, now + std::chrono::milliseconds(500))};
}

}  // namespace ql3::cli::wrapper
