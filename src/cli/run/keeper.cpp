#include "cli/run/keeper.hpp"

#include <chrono>
#include <csignal>
#include <cstdlib>
#include <exception>
#include <iterator>
#include <optional>
#include <stop_token>
#include <string_view>
#include <thread>

#include <poll.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include "cli/log.hpp"
#include "cli/run/exit_record.hpp"
#include "cli/run/lease.hpp"
#include "cli/run/registry.hpp"
#include "cli/run/renewer.hpp"
#include "cli/run/system.hpp"
#include "cli/run/worker_tree.hpp"

namespace ql3::cli::wrapper {

namespace {

// How long the worker's start waits for a database that does not respond.
constexpr auto registration_wait = std::chrono::seconds(3);

Descriptor keeper_signals() {
  sigset_t all;
  sigfillset(&all);
  return Descriptor(checked(signalfd(-1, &all, SFD_CLOEXEC | SFD_NONBLOCK), "signalfd"));
}

class Keeper {
 public:
  Keeper(const Launch& launch, const Inherited& inherited, int from_outer)
      : launch_(launch),
        from_outer_(from_outer),
        tree_(launch, inherited),
        lease_(launch.watchdog_delay()) {}

  [[noreturn]] void run() {
    Registry registry(launch_);
    Renewer renewer(launch_, registry, lease_);
    std::jthread renewal([&](const std::stop_token& stop) { renewer.run(stop); });
    while (tree_.reap()) wait(step());
    lease_.set_watchdog(false);
    record_and_exit(launch_, registry, tree_.status().value_or(SIGKILL), [&] {
      renewal.request_stop();
      renewal.join();
      return renewer.registered();
    });
  }

 private:
  enum class Phase { running, frozen, killed };

  // Brings the tree in line with the lease. Returns when to do that again at the latest.
  std::optional<Clock::Time> step() {
    const Lease::State lease = lease_.state();
    if (!lease.lost.empty()) kill(lease.lost);
    if (tree_.status()) end_remaining_processes();
    if (phase_ == Phase::killed) {
      // A process may have forked while it was being killed.
      tree_.kill();
      return BootClock::now() + Milliseconds(100);
    }
    if (lease.end && BootClock::now() >= *lease.end) {
      freeze(lease.failure.empty() ? std::string_view("no response") : lease.failure);
      return BootClock::now() + launch_.watchdog_delay();
    }
    if (phase_ == Phase::frozen) resume(lease.end ? "its lease was renewed" : "it has no lease");
    if (!tree_.started()) {
      if (!lease.attempted && !lease.end) {
        const Clock::Time latest = launch_.started + registration_wait;
        if (BootClock::now() < latest) return latest;
        log::warn(
            "the worker is unprotected until it is registered: the database is not responding");
      } else if (!lease.attempted) {
        return lease.end;
      }
      tree_.start();
    }
    return lease.end;
  }

  // On SIGTERM, `npm start` exits at once and leaves the real worker running. That worker gets the
  // signal too, and the time to finish its jobs.
  void end_remaining_processes() {
    if (shutdown_signal_ == 0) {
      kill("its command has exited and left other processes behind");
    } else if (!draining_) {
      draining_ = true;
      tree_.forward(shutdown_signal_);
    }
  }

  // Repeated while frozen, because another process can send SIGCONT.
  void freeze(std::string_view failure) {
    if (!tree_.freeze()) return kill("its lease has lapsed, and a process cannot be frozen");
    if (phase_ == Phase::frozen) return;
    phase_ = Phase::frozen;
    lease_.set_watchdog(false);
    log::warn("freezing the worker: its lease was not renewed within {} ({})",
              ql3::to_text(launch_.lease), failure);
  }

  void resume(std::string_view reason) {
    lease_.set_watchdog(true);
    tree_.resume();
    phase_ = Phase::running;
    log::warn("resuming the worker: {}", reason);
  }

  void kill(std::string_view reason) {
    if (phase_ == Phase::killed) return;
    tree_.kill();
    phase_ = Phase::killed;
    lease_.set_watchdog(false);
    log::warn("killing the worker: {}", reason);
  }

  void wait(std::optional<Clock::Time> until) {
    const itimerspec setting = timer_setting(until);
    checked(timerfd_settime(timer_.number(), TFD_TIMER_ABSTIME, &setting, nullptr),
            "timerfd_settime");
    pollfd events[] = {{from_outer_, POLLIN, 0},
                       {signals_.number(), POLLIN, 0},
                       {lease_.changes(), POLLIN, 0},
                       {timer_.number(), POLLIN, 0}};
    poll(events, std::size(events), -1);
    if (events[0].revents != 0) read_from_outer();

    // A service manager may signal every process at once. Only the outer process's copy is
    // forwarded, but the command can exit before that one arrives.
    signalfd_siginfo received{};
    while (read(signals_.number(), &received, sizeof received) > 0) {
      if (received.ssi_signo == SIGTERM) shutdown_signal_ = SIGTERM;
    }
  }

  void read_from_outer() {
    unsigned char signal = 0;
    if (read(from_outer_, &signal, 1) != 1) {
      from_outer_ = -1;
      return kill("the outer process of ql3 run has died");
    }
    if (signal == SIGTERM || signal == SIGINT) {
      shutdown_signal_ = signal;
      if (phase_ == Phase::frozen) return kill("it was told to shut down while frozen");
    }
    if (signal != SIGCONT || phase_ == Phase::running) tree_.forward(signal);
  }

  const Launch& launch_;
  int from_outer_;
  WorkerTree tree_;
  Lease lease_;
  Descriptor signals_ = keeper_signals();
  Descriptor timer_{checked(timerfd_create(CLOCK_BOOTTIME, TFD_CLOEXEC), "timerfd_create")};
  Phase phase_ = Phase::running;
  int shutdown_signal_ = 0;
  bool draining_ = false;
};

}  // namespace

void run_keeper(const Launch& launch, const Inherited& inherited, int from_outer) {
  try {
    checked(prctl(PR_SET_CHILD_SUBREAPER, 1), "prctl(PR_SET_CHILD_SUBREAPER)");
    // Job control and signals to the outer process's group must not stop renewals.
    checked(setpgid(0, 0), "setpgid");
    Keeper(launch, inherited, from_outer).run();
  } catch (const std::exception& error) {
    log::error("cannot run the worker: {}", error.what());
  }
  // Dying of a signal makes the outer process clean up.
  raise(SIGKILL);
  std::abort();
}

}  // namespace ql3::cli::wrapper
