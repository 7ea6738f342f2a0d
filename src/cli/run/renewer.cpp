#include "cli/run/renewer.hpp"

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <mutex>
#include <optional>
#include <thread>
#include <utility>

#include <fmt/format.h>

#include "cli/log.hpp"
#include "client/store_error.hpp"

namespace ql3::cli::wrapper {

void Renewer::run(const std::stop_token& stop) {
  std::mutex mutex;
  std::condition_variable_any wake;
  while (!stop.stop_requested() && !lease_.is_lost()) {
    const Clock::Time began = BootClock::now();
    previous_warnings_ = std::exchange(warnings_, {});
    failure_.clear();
    renew_all();
    lease_.finish_attempt(failure_);

    Milliseconds interval = launch_.renewal_interval();
    if (failure_.empty()) {
      for (auto& [table, registration] : tables_) clean_up(table, registration);
    } else {
      warn(registered() ? "cannot renew the lease: " + failure_
                        : "the worker is unprotected until it is registered: " + failure_);
      interval = std::min<Milliseconds>(interval, std::chrono::seconds(1));
    }
    std::unique_lock lock(mutex);
    wake.wait_for(lock, stop, began + interval - BootClock::now(), [] { return false; });
  }
}

void Renewer::renew_all() {
  std::vector<IncarnationTable> existing;
  try {
    existing = registry_.tables();
  } catch (const StoreError& error) {
    failure_ = error.what();
    return;
  }
  forget_dropped(existing);
  if (existing.empty()) {
    warn(
        "the worker is unprotected: no table of incarnations was found; "
        "\"ql3 attach --preset NAME\" creates one");
  }
  for (const auto& [table, trusted] : existing) {
    try {
      if (!trusted) {
        warn(
            fmt::format("jobs that rely on {} are unprotected: it belongs to an unrelated role; "
                        "pass --schema to trust it",
                        table));
        continue;
      }
      if (!tables_.contains(table)) enroll(table);
      renew(table);
    } catch (const StoreError& error) {
      if (tables_.contains(table)) {
        failure_ = error.what();
      } else {
        warn(fmt::format("jobs that rely on {} are unprotected: cannot register: {}", table,
                         error.server().message.empty() ? error.what() : error.server().message));
      }
    }
  }
}

void Renewer::forget_dropped(const std::vector<IncarnationTable>& existing) {
  for (auto known = tables_.begin(); known != tables_.end();) {
    const std::string& table = known->first;
    if (std::ranges::find(existing, table, &IncarnationTable::name) != existing.end()) {
      ++known;
    } else if (!launch_.no_freeze &&
               BootClock::now() >= known->second.lease_end + launch_.watchdog_delay()) {
      lease_.lose(fmt::format("its lease may have expired before {} was dropped", table));
      ++known;
    } else {
      log::warn("{} was dropped; jobs that relied on it are unprotected", table);
      known = tables_.erase(known);
      publish();
    }
  }
}

// The lease is enforced from here on, before the first renewal allows it to expire.
void Renewer::enroll(const std::string& table) {
  const bool pooled = registry_.enroll(table);
  tables_[table].lease_end = BootClock::now() + launch_.lease;
  publish();
  // A normal start adds nothing to the worker's output.
  log::write(previous_warnings_.empty() ? log::Rank::debug : log::Rank::info,
             fmt::format("registered as {} in {}", launch_.tag, table));
  if (pooled && !launch_.trust_pooler) {
    warn(
        "connected through a pooler: jobs are protected only with application_name_add_host = 1 "
        "in PgBouncer, or with --trust-pooler");
  }
}

void Renewer::renew(const std::string& table) {
  Registration& registration = tables_.at(table);
  // The server starts the lease later than this, however long the reply takes.
  const Clock::Time sent = BootClock::now();
  const Renewed result = registry_.renew(table);
  if (result == Renewed::ended) {
    lease_.lose("its lease has expired, and its jobs may run elsewhere");
  } else if (result != Renewed::missing) {
    registration.lease_end = sent + launch_.lease;
    registration.release_due = result == Renewed::release_due;
    publish();
  } else if (!launch_.no_freeze && BootClock::now() >= registration.lease_end) {
    lease_.lose(fmt::format("its lease has lapsed, and its row in {} is missing", table));
  } else {
    warn(fmt::format("the row in {} is missing; registering again", table));
    registry_.enroll(table);
  }
}

// These are separate statements, so that their errors cannot undo a renewal.
void Renewer::clean_up(const std::string& table, Registration& registration) {
  try {
    if (std::exchange(registration.release_due, false) && !registry_.release(table).empty()) {
      // Terminated sessions need a moment to exit.
      std::this_thread::sleep_for(Milliseconds(50));
      registry_.release(table);
    }
    if (BootClock::now() >= registration.prune_at) {
      registration.prune_at = BootClock::now() + std::chrono::hours(6);
      registry_.prune(table);
    }
  } catch (const StoreError& error) {
    warn(fmt::format("cannot release or prune incarnations in {}: {}", table, error.what()));
  }
}

void Renewer::publish() {
  if (launch_.no_freeze) return;
  std::optional<Clock::Time> earliest;
  for (const auto& [table, registration] : tables_) {
    earliest = std::min(earliest.value_or(registration.lease_end), registration.lease_end);
  }
  lease_.set_end(earliest);
}

// Logs a condition once for as long as it lasts.
void Renewer::warn(const std::string& message) {
  if (warnings_.insert(message).second && !previous_warnings_.contains(message)) {
    log::warn("{}", message);
  }
}

}  // namespace ql3::cli::wrapper
