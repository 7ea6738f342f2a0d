#include "cli/run/tag_check.hpp"

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <utility>

#include "cli/base/log.hpp"
#include "cli/base/remedy.hpp"
#include "cli/run/tag_url.hpp"

namespace ql3::cli::wrapper {

namespace {

// Time for a worker to connect: if a session that may be its own has another name, and otherwise.
constexpr std::chrono::seconds wait_with_untagged_session{4};
constexpr std::chrono::seconds wait_without_session{60};

}  // namespace

void TagCheck::run(TableGroup tables, bool is_pooled) {
  look_for_tag(tables, is_pooled);
  if (announce_at_ && launch_.now() >= *announce_at_ && !tables.empty()) announce_tag(tables);
}

// The wrapper does not know its worker's queue, so all of them must be recovered.
void TagCheck::announce_tag(TableGroup tables) {
  const Clock::Length age = launch_.now() - launch_.self.started;
  announce_at_ = launch_.now() + std::min<Clock::Length>(age / 2, std::chrono::minutes(1));
  bool is_recovered = true;
  for (const IncarnationTable& table : tables) {
    const std::string obstacle = table.is_preset ? registry_.recovery_obstacle(table.name) : "";
    if (obstacle.empty()) continue;
    is_recovered = false;
    if (obstacles_.insert(obstacle).second)
      log::warn("nothing recovers the jobs that rely on {}: {}", table.name,
                with_database_in_use(obstacle));
  }
  if (!is_recovered) return;
  announce_at_.reset();
  // pg_stat_activity does not show whether the name was set after the login, and so is ignored.
  log::info(
      "the database has seen the worker as {} on {}; ql3 doctor shows whether it is protected",
      launch_.self.tag, launch_.self.host);
}

void TagCheck::look_for_tag(TableGroup tables, bool is_pooled) {
  const Clock::Time now = launch_.now();
  const Clock::Length age = now - launch_.self.started;
  const bool awaits_session = launch_.mode == Mode::presume && !is_pooled && !keeps_session_;
  if ((arrived_ && !awaits_session) || tables.empty() || now < next_) return;

  const TaggedSessions sessions = registry_.sessions();
  keeps_session_ = sessions.lasting;
  if (age >= wait_without_session || warned_) next_ = now + wait_without_session;
  if (arrived_) return;
  if (std::ranges::all_of(tables, &IncarnationTable::reads_names)) return look_for_name(tables);

  const bool is_overdue =
      age >= wait_without_session ||
      (age >= wait_with_untagged_session && (sessions.untagged || sessions.other_login));
  // A worker that connects for each statement is seen only by its jobs.
  const auto has_job = [this](const IncarnationTable& table) {
    return registry_.has_job(table.name);
  };
  arrived_ = sessions.tagged || (is_overdue && std::ranges::any_of(tables, has_job));
  if (arrived_) {
    report_arrival(sessions, is_pooled);
  } else if (is_overdue && !warned_) {
    report_absence(sessions);
  }
}

// A session's tag says nothing here. Each look reads the running jobs, so they become rarer.
void TagCheck::look_for_name(TableGroup tables) {
  const Clock::Length age = launch_.now() - launch_.self.started;
  if (age < next_look_) return;
  next_look_ = 2 * age + std::chrono::seconds(1);
  arrived_ = std::ranges::any_of(
      tables, [this](const IncarnationTable& table) { return registry_.has_job(table.name); });
  if (arrived_) {
    announce_at_ = launch_.now();
  } else if (age >= wait_without_session && !std::exchange(warned_, true)) {
    log::info("no running job has named the worker yet; it must put QL3_WORKER in its own name");
  }
}

void TagCheck::report_arrival(const TaggedSessions& sessions, bool is_pooled) {
  if (warned_) log::info("the worker's tag has reached the database");
  if (sessions.other_address) {
    log::warn(
        "the worker connects from another address than ql3 run; if that is a pooler, its jobs "
        "are protected only with application_name_add_host = 1 in PgBouncer, or with "
        "--trust-pooler, which is safe only if every client sets an application_name");
  } else if (!is_pooled || sessions.suffixed || !sessions.tagged) {
    announce_at_ = launch_.now();
  }
}

void TagCheck::report_absence(const TaggedSessions& sessions) {
  warned_ = true;
  if (sessions.other_login) {
    log::warn(
        "the worker is unprotected: it connects as another role or to another database than "
        "ql3 run; set --dsn or QL3_DSN to the worker's");
    return;
  }
  const char* const url = std::getenv("DATABASE_URL");
  log::warn("the worker is unprotected until a connection has the application_name {}: {}",
            launch_.self.tag, tag_remedy(sessions.untagged_name, url == nullptr ? "" : url));
}

}  // namespace ql3::cli::wrapper
