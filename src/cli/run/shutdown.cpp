#include "cli/run/shutdown.hpp"

#include <algorithm>
#include <chrono>
#include <csignal>
#include <vector>

#include <fmt/format.h>

#include "cli/run/descendants.hpp"
#include "cli/run/processes.hpp"
#include "cli/run/system.hpp"

namespace ql3::cli::wrapper {

bool Shutdown::is_stop_signal(int signal) { return signal == SIGTERM || signal == SIGINT; }

void Shutdown::request(int signal) {
  if (!requested_at_) requested_at_ = BootClock::now();
  if (!requested()) heeding_ = descendants_heeding(signal);
  signal_ = signal;
  tree_.prepare_stop(signal);
}

void Shutdown::stop_for_job(Milliseconds grace) {
  grace_end_ = earliest_time(grace_end_, BootClock::now() + grace);
  // Many workers take a second signal as an order to abandon their jobs.
  if (requested()) return;
  signal_ = SIGTERM;
  heeding_ = descendants_heeding(SIGTERM);
  tree_.prepare_stop(SIGTERM);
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

// A worker may ignore further signals while it finishes its jobs.
bool Shutdown::only_deaf_processes_remain() const {
  if (!heeding_ || !descendants_heeding(signal_).empty()) return false;
  const std::vector<ProcessEntry> remaining = descendant_proc_entries();
  return !remaining.empty() && std::ranges::none_of(remaining, [this](const ProcessEntry& entry) {
    return heeding_->contains(entry.name);
  });
}

Shutdown::Step Shutdown::step_with_leftovers(Clock::Time now, int command_status) {
  if (!command_ended_at_) command_ended_at_ = now;
  if (!requested()) {
    // If every process is signalled, a launcher can exit before the wrapper's copy arrives.
    const bool crashed = WIFSIGNALED(command_status) && !is_stop_signal(WTERMSIG(command_status));
    const Clock::Time latest = *command_ended_at_ + SignalRelay::window;
    if (!crashed && now < latest) return {{}, latest};
    return {"its command has exited and left other processes behind", std::nullopt};
  }

  // On SIGTERM, `npm start` exits at once and leaves the real worker running. That worker gets the
  // signal too, and the time to finish its jobs. Each launcher that it ends leaves further orphans.
  if (reach_ == Reach::command) {
    tree_.forward_to_new_orphans(signal_, WorkerTree::Orphans::all);
  } else if (reach_ == Reach::group) {
    tree_.forward_to_new_orphans(signal_, WorkerTree::Orphans::outside_group);
  }
  // A program that an entrypoint started with "&" must not keep a dead worker's lease alive.
  if (reach_ != Reach::nobody && only_deaf_processes_remain()) {
    return {"its command has exited, and the remaining processes ignore the stop signal",
            std::nullopt};
  }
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
  return {{}, now + std::chrono::milliseconds(500)};
}

}  // namespace ql3::cli::wrapper
