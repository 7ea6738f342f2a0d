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
#include "cli/run/descendants.hpp"
#include "cli/run/exit_record.hpp"
#include "cli/run/server_response.hpp"
#include "cli/run/system.hpp"

namespace ql3::cli::wrapper {

void Renewer::run(const std::stop_token& stop) {
  std::mutex mutex;
  std::condition_variable_any wake;
  while (!stop.stop_requested() && !lease_.is_lost()) {
    const Clock::Time began = BootClock::now();
    previous_warnings_ = std::exchange(warnings_, {});
    failure_.reset();
    check_ability_to_freeze();
    renew_all();

    Milliseconds interval = launch_.renewal_interval();
    if (failure_) {
      report_failure(*failure_, began);
      interval = std::min<Milliseconds>(interval, std::chrono::seconds(1));
    } else {
      refused_since_.reset();
      lease_.finish_attempt({});
      take_stops();
      follow_up();
    }
    std::unique_lock lock(mutex);
    wake.wait_for(lock, stop, began + interval - BootClock::now(), [] { return false; });
  }
}

// A lease may expire only if the worker is certain to be frozen by then.
void Renewer::check_ability_to_freeze() {
  if (!will_freeze_) return;
  const std::string obstacle = obstacle_to_freezing();
  if (obstacle.empty()) return;
  will_freeze_ = false;
  log::warn("only exits are recorded, as with --no-freeze, because the worker cannot be frozen: {}",
            obstacle);
}

void Renewer::report_failure(const StoreError& error, Clock::Time began) {
  warn(fmt::format(
      "{}: {}",
      registered() ? "cannot renew the lease" : "the worker is unprotected until it is registered",
      error.what()));
  if (is_read_only_failure(error)) registry_.disconnect();
  const std::optional<Clock::Time> end = lease_end();
  std::string remedy;
  if (end && BootClock::now() >= *end)
    remedy = remedy_unless_outage(error, launch_.database, is_pooled_);
  if (!end || remedy.empty()) {
    refused_since_.reset();
  } else if (!refused_since_) {
    refused_since_ = std::max(began, *end);
  }
  lease_.finish_attempt({error.what(), refused_since_, remedy});
}

void Renewer::renew_all() {
  std::vector<IncarnationTable> existing;
  try {
    existing = registry_.tables();
  } catch (const StoreError& error) {
    failure_ = error;
    return;
  }
  forget_dropped(existing);
  if (existing.empty()) {
    warn(
        "the worker is unprotected: no table of incarnations was found; "
        "\"ql3 attach --preset NAME\" creates one");
  }
  for (const auto& [table, trusted, has_stops] : existing) {
    try {
      if (!trusted) {
        warn(
            fmt::format("jobs that rely on {} are unprotected: it belongs to an unrelated role; "
                        "pass --schema to trust it",
                        table));
        continue;
      }
      if (!tables_.contains(table)) enroll(table);
      tables_.at(table).has_stops = has_stops;
      renew(table);
    } catch (const StoreError& error) {
      if (tables_.contains(table)) {
        failure_ = error;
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
    } else if (known->second.can_expire &&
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
  const Route route = registry_.enroll(table, launch_.self);
  tables_[table] = {BootClock::now() + launch_.lease, will_freeze_};
  publish();
  // A normal start adds nothing to the worker's output.
  log::write(previous_warnings_.empty() ? log::Rank::debug : log::Rank::info,
             fmt::format("registered as {} in {}", launch_.self.tag, table));
  if (route == Route::renamed) {
    warn(
        "connected through a pooler that replaces application_name: a worker that also uses it "
        "is unprotected; give the worker a direct connection");
  } else if (route == Route::pooled && !launch_.trust_pooler) {
    warn(
        "connected through a pooler: jobs are protected only with application_name_add_host = 1 "
        "in PgBouncer, or with --trust-pooler");
  }
  is_pooled_ = route != Route::direct;
  if (is_pooled_ && will_freeze_) {
    warn(
        "the lease is renewed through a pooler, so a full pool or a long failover freezes and "
        "then ends the worker; give ql3 run a direct connection with --dsn or QL3_DSN while the "
        "worker stays pooled, or pass --no-freeze");
  }
}

void Renewer::renew(const std::string& table) {
  Registration& registration = tables_.at(table);
  // The server starts the lease later than this, however long the reply takes.
  const Clock::Time sent = BootClock::now();
  const Renewed result = registry_.renew(table, will_freeze_);
  if (result == Renewed::ended) {
    lease_.lose("its lease has expired, and its jobs may run elsewhere");
  } else if (result != Renewed::missing) {
    registration.lease_end = sent + launch_.lease;
    registration.can_expire = will_freeze_;
    registration.release_due = result == Renewed::release_due;
    publish();
  } else if (registration.can_expire && BootClock::now() >= registration.lease_end) {
    lease_.lose(fmt::format("its lease has lapsed, and its row in {} is missing", table));
  } else {
    warn(fmt::format("the row in {} is missing; registering again", table));
    registry_.enroll(table, launch_.self);
  }
}

// The other queues learn of a stop before the worker does, so that they spare its jobs too.
void Renewer::take_stops() {
  std::vector<Lease::Stop> stops;
  const auto ask_all = [&] {
    for (const auto& [table, registration] : tables_) {
      if (!registration.has_stops) continue;
      try {
        if (auto stop = registry_.take_stop(table, is_stopping_)) stops.push_back(std::move(*stop));
      } catch (const StoreError& error) {
        warn(fmt::format("cannot read the stop requests for {}: {}", table, error.what()));
      }
    }
  };
  ask_all();
  if (!stops.empty() && !std::exchange(is_stopping_, true) && tables_.size() > 1) ask_all();
  for (Lease::Stop& stop : stops) lease_.request_stop(std::move(stop));
}

// These are separate statements, so that their errors cannot undo a renewal.
void Renewer::follow_up() {
  std::vector<std::string> names;
  try {
    record_predecessors(launch_, registry_);
    for (auto& [table, registration] : tables_) {
      clean_up(table, registration);
      names.push_back(table);
    }
    if (lease_.is_tagged_session_awaited()) {
      lease_.report_tagged_session(registry_.sessions().tagged);
    }
    tag_check_.run(names);
  } catch (const StoreError& error) {
    warn(fmt::format("cannot check the worker's sessions: {}", error.what()));
  }
}

void Renewer::clean_up(const std::string& table, Registration& registration) {
  try {
    if (std::exchange(registration.release_due, false) && !registry_.release(table).empty()) {
      // Terminated sessions need a moment to exit.
      std::this_thread::sleep_for(Milliseconds(50));
      registry_.release(table);
    }
    if (BootClock::now() >= registration.prune_at) {
      registration.prune_at = BootClock::now() + std::chrono::hours(1);
      registry_.prune(table);
    }
  } catch (const StoreError& error) {
    warn(fmt::format("cannot release or prune incarnations in {}: {}", table, error.what()));
  }
}

std::optional<Clock::Time> Renewer::lease_end() const {
  std::optional<Clock::Time> end;
  for (const auto& [table, registration] : tables_) {
    if (registration.can_expire) end = earliest_time(end, registration.lease_end);
  }
  return end;
}

void Renewer::publish() { lease_.set_end(lease_end()); }

// Logs a condition once for as long as it lasts.
void Renewer::warn(const std::string& message) {
  if (warnings_.insert(message).second && !previous_warnings_.contains(message)) {
    log::warn("{}", message);
  }
}

}  // namespace ql3::cli::wrapper
