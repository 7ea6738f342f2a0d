#include "cli/watch/lockout.hpp"

#include <map>
#include <memory>
#include <mutex>
#include <string>

#include <unistd.h>

#include "cli/base/exit_code.hpp"
#include "cli/base/log.hpp"
#include "client/clock.hpp"
#include "client/database/login_observer.hpp"

namespace ql3::cli::watch {

namespace {

// A provider's proxy can reject logins for a moment while a secret rotates.
constexpr Clock::Length login_patience = std::chrono::seconds(15);

class Lockout {
 public:
  void note(const std::string& dsn, bool was_rejected) {
    const std::lock_guard lock(mutex_);
    if (!was_rejected) {
      rejected_since_.erase(dsn);
      return;
    }
    const Clock::Time now = BootClock::now();
    if (now - rejected_since_.try_emplace(dsn, now).first->second <= login_patience) return;
    log::error("the database keeps rejecting the login; restart with the current password");
    _exit(unreachable);
  }

 private:
  std::mutex mutex_;
  std::map<std::string, Clock::Time> rejected_since_;
};

}  // namespace

void exit_when_locked_out() {
  observe_logins(std::bind_front(&Lockout::note, std::make_shared<Lockout>()));
}

}  // namespace ql3::cli::watch
