#include "cli/run/tag_check.hpp"

#include <algorithm>
#include <chrono>
#include <cstdlib>

#include "cli/log.hpp"
#include "cli/run/tag_url.hpp"

namespace ql3::cli::wrapper {

namespace {

// Time for a worker to connect: if a session that may be its own has another name, and otherwise.
constexpr std::chrono::seconds wait_with_untagged_session{4};
constexpr std::chrono::seconds wait_without_session{60};

}  // namespace

void TagCheck::run(const std::vector<std::string>& tables) {
  const Clock::Time now = BootClock::now();
  const Clock::Length age = now - launch_.self.started;
  if (arrived_ || tables.empty() || age < wait_with_untagged_session || now < next_) return;

  const TaggedSessions sessions = registry_.sessions();
  const bool is_overdue = sessions.untagged || sessions.other_login || age >= wait_without_session;
  // A worker that connects for each statement is seen only by its jobs.
  const auto has_job = [this](const std::string& table) { return registry_.has_job(table); };
  arrived_ = sessions.tagged || (is_overdue && std::ranges::any_of(tables, has_job));
  if (arrived_) {
    if (warned_) log::info("the worker's tag has reached the database");
    if (sessions.other_address) {
      log::warn(
          "the worker connects from another address than ql3 run; if that is a pooler, its jobs "
          "are protected only with application_name_add_host = 1 in PgBouncer, or with "
          "--trust-pooler");
    }
  } else if (warned_) {
    next_ = now + wait_without_session;
  } else if (sessions.other_login) {
    warned_ = true;
    log::warn(
        "the worker is unprotected: it connects as another role or to another database than "
        "ql3 run; set --dsn or QL3_DSN to the worker's");
  } else if (is_overdue) {
    warned_ = true;
    const char* const url = std::getenv("DATABASE_URL");
    log::warn("the worker is unprotected until a connection has the application_name {}: {}",
              launch_.self.tag, tag_remedy(sessions.untagged_name, url == nullptr ? "" : url));
  }
}

}  // namespace ql3::cli::wrapper
