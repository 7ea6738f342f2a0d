#include "cli/watch/control_guard.hpp"

#include <memory>
#include <mutex>
#include <utility>

#include <fmt/format.h>
#include <unistd.h>

#include "cli/base/exit_code.hpp"
#include "cli/base/log.hpp"
#include "cli/watch/bridge/sharing.hpp"
#include "cli/watch/server/private_server.hpp"
#include "client/database/error_observer.hpp"
#include "client/input/connection_string.hpp"

namespace ql3::cli::watch {

namespace {

constexpr Clock::Length control_patience = std::chrono::minutes(1);
// While a server is unusable, the heartbeat alone fails more often than this.
constexpr Clock::Length control_error_gap = std::chrono::seconds(15);

// A corrupt page or index, or a missing file.
bool shows_damage(const StoreError& error) {
  return error.sqlstate() == "XX001" || error.sqlstate() == "XX002" || error.sqlstate() == "58P01";
}

bool is_fault_of_server(const StoreError& error) {
  const StoreCode code = error.code();
  return code == StoreCode::unreachable || code == StoreCode::lost_reply ||
         code == StoreCode::shutting_down || code == StoreCode::exhausted ||
         code == StoreCode::denied || code == StoreCode::not_ready || code == StoreCode::failed;
}

class ControlGuard {
 public:
  ControlGuard(GuardedWatcher watcher, const std::string& dsn)
      : watcher_(std::move(watcher)), dsn_(input::to_libpq_dsn(dsn)) {}

  void note(const std::string& dsn, StoreError& error) {
    // A private server's connections differ in their options.
    const bool is_control = watcher_.state ? dsn.starts_with(dsn_) : dsn == dsn_;
    // An unreadable mirror only passes on an error of the queue's database.
    if (!is_control || error.word() == "blind") return;
    if (!watcher_.state) return error.name_origin("the control database");
    error.name_origin("the private server in " + watcher_.state->string());
    if (!is_fault_of_server(error)) return;

    const std::lock_guard lock(mutex_);
    const Clock::Time now = BootClock::now();
    if (now - std::exchange(last_error_, now) > control_error_gap) failing_since_ = now;
    const bool has_persisted = now - failing_since_ > control_patience;
    const std::string cause = failure_reason(error);
    if (error.sqlstate() == "53100") {
      watcher_.give_up(cause + "; free space on that disk, or choose another with --state");
    }
    if (shows_damage(error) || (has_persisted && !error.retryable())) {
      PrivateServer::mark_damaged(*watcher_.state, cause);
      watcher_.give_up(cause + "; the next start replaces that server");
    }
    if (has_persisted) watcher_.give_up(cause);
  }

 private:
  const GuardedWatcher watcher_;
  const std::string dsn_;
  std::mutex mutex_;
  Clock::Time failing_since_;
  Clock::Time last_error_;
};

}  // namespace

void GuardedWatcher::record_fault(const std::string& cause) const noexcept {
  Remote remote(queue);
  for (const SourceName& source : sources) {
    if (!publish_fault(remote, source, name, cause)) return;
  }
}

void GuardedWatcher::give_up(const std::string& cause) const noexcept {
  log::error("{}", cause);
  end_reports();
  record_fault(cause);
  _exit(unreachable);
}

void guard_control(const GuardedWatcher& watcher, const std::string& control_dsn) {
  error_observer() =
      std::bind_front(&ControlGuard::note, std::make_shared<ControlGuard>(watcher, control_dsn));
}

}  // namespace ql3::cli::watch
