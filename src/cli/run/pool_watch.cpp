#include "cli/run/pool_watch.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

#include <fmt/format.h>

#include "cli/base/log.hpp"
#include "client/store_error.hpp"

namespace ql3::cli::wrapper {

namespace {

constexpr Clock::Length pool_scan_pause_min = std::chrono::milliseconds(500);
constexpr Clock::Length pool_scan_pause_max = std::chrono::seconds(5);
// Up to the longest pause, scanning takes at most 1 % of a core.
constexpr int pool_scan_pause_factor = 100;
// A pool that replaces a child after each job must not add a statement for each.
constexpr auto pool_report_pause_min = std::chrono::seconds(2);
constexpr int early_looks_max = 4;  // at the server's sessions, between two renewals
constexpr std::size_t listed_children_max = 4096;

Clock::Length thread_cpu_time() {
  timespec used{};
  clock_gettime(CLOCK_THREAD_CPUTIME_ID, &used);
  return std::chrono::seconds(used.tv_sec) + std::chrono::nanoseconds(used.tv_nsec);
}

Milliseconds time_since(Clock::Time time) {
  return std::chrono::ceil<Milliseconds>(BootClock::now() - time);
}

}  // namespace

std::optional<Clock::Time> PoolWatch::next_scan() const {
  return can_see_ ? std::optional(scan_at_) : std::nullopt;
}

void PoolWatch::scan() {
  const Clock::Length used_before = thread_cpu_time();
  children_.scan();
  candidates_.scan(children_);
  if (tracks_sessions_) owners_.scan(children_);
  scan_at_ =
      BootClock::now() + std::clamp((thread_cpu_time() - used_before) * pool_scan_pause_factor,
                                    pool_scan_pause_min, pool_scan_pause_max);
}

bool PoolWatch::is_urgent() const {
  if (!children_.forks()) return false;
  if (!has_reported_pool_ || (may_look_early_ && owners_.has_news())) return true;
  return BootClock::now() >= reported_at_ + pool_report_pause_min &&
         !(children_.exits().empty() && owners_.lost().empty());
}

void PoolWatch::report(bool follows_renewal) {
  if (!can_see_) return;
  if (std::exchange(breaks_, registry_.breaks()) != registry_.breaks()) owners_.forget_sessions();
  if (follows_renewal) {
    may_look_early_ = true;
    early_looks_ = 0;
    if (!candidates_.lost().empty()) send_candidates();
  }
  try {
    if (may_look_early_ && owners_.wants_sessions()) compare_sessions();
  } catch (const StoreError& error) {
    may_look_early_ = false;
    return warnings_.warn(fmt::format("cannot check the worker's sessions: {}", error.what()));
  }
  const bool has_ends = !children_.exits().empty() || !owners_.lost().empty();
  if (has_ends || (children_.forks() && (follows_renewal || !has_reported_pool_))) send();
}

void PoolWatch::compare_sessions() {
  const Clock::Time asked = BootClock::now();
  const std::vector<OwnSession> sessions = registry_.own_sessions();
  const Clock::Time answered = BootClock::now();
  scan();
  // Jobs open other sockets all the time, and those must not each cost a statement.
  may_look_early_ = owners_.update(sessions, asked, answered) && ++early_looks_ < early_looks_max;
  log::write(log::Rank::debug,
             fmt::format("sessions of the worker's processes: {}", owners_.tracked()));
}

ChildReport PoolWatch::current_report() const {
  ChildReport report;
  report.forks = children_.pool_can_hold_jobs();
  if (children_.forks() && children_.living().size() <= listed_children_max) {
    report.alive.emplace();
    for (const auto& [process, child] : children_.living()) report.alive->push_back(process.first);
  }
  for (const ChildExit& exit : children_.exits()) {
    report.ended.push_back({false, exit.process.first, time_since(exit.seen_at)});
  }
  for (const LostSession& session : owners_.lost()) {
    report.ended.push_back({true, session.backend, time_since(session.seen_at)});
  }
  return report;
}

void PoolWatch::send_candidates() {
  bool is_delivered = true;
  in_groups(
      tables_, [](const Registration& each) { return each.table.wrappers_can_recover; },
      [this](TableGroup group) { registry_.report_candidates(group, candidates_.lost()); },
      [&](const std::string& table, const StoreError& error) {
        is_delivered = false;
        warnings_.warn(
            fmt::format("cannot report the worker's processes to {}: {}", table, error.what()));
      });
  if (is_delivered) candidates_.forget_lost();
}

void PoolWatch::send() {
  has_reported_pool_ = children_.forks();
  bool is_delivered = true;
  in_groups(
      tables_, [](const Registration& each) { return each.table.can_presume; },
      [this](TableGroup group) {
        const bool uses_sessions = registry_.report_children(group, current_report());
        tracks_sessions_ = tracks_sessions_ || (uses_sessions && children_.forks());
      },
      [&](const std::string& table, const StoreError& error) {
        is_delivered = false;
        warnings_.warn(
            fmt::format("cannot report the worker's processes to {}: {}", table, error.what()));
      });
  reported_at_ = BootClock::now();
  if (!is_delivered) return;
  children_.forget_exits();
  owners_.forget_lost();
}

}  // namespace ql3::cli::wrapper
