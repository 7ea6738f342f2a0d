#include "cli/run/pool_watch.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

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

constexpr const char* own_sessions_query = R"(
SELECT pid, (1000 * pg_catalog.date_part('epoch', pg_catalog.now() - backend_start))::bigint,
       pg_catalog.starts_with(state, 'idle') IS TRUE,
       client_addr IS NOT DISTINCT FROM pg_catalog.inet_client_addr()
  FROM pg_catalog.set_config('role', 'none', true) AS login,
       LATERAL (SELECT * FROM pg_catalog.pg_stat_activity WHERE login IS NOT NULL OFFSET 0) AS s
 WHERE application_name = $1::text AND usename = session_user AND datname = current_catalog
   AND backend_type = 'client backend')";

std::vector<OwnSession> own_sessions(Registry& registry) {
  const Result result = registry.query(own_sessions_query, {registry.tag()});
  const bool uses_tcp = registry.connection().endpoint().socket_file.empty();
  std::vector<OwnSession> found;
  found.reserve(static_cast<std::size_t>(result.rows()));
  for (int row = 0; row < result.rows(); ++row) {
    found.push_back({static_cast<pid_t>(result.integer(row, 0)),
                     Milliseconds(result.integer(row, 1)), result.boolean(row, 2),
                     uses_tcp && result.boolean(row, 3)});
  }
  return found;
}

void report_candidates(Registry& registry, TableGroup tables, std::span<const LostCandidate> lost) {
  const auto age = [now = BootClock::now()](Clock::Time time) {
    return (now - time) / Milliseconds(1);
  };
  std::string list;
  for (const LostCandidate& each : lost) {
    list += fmt::format("{}[{}, {}, {}, {}]", list.empty() ? "" : ", ", age(each.from),
                        age(each.until), age(each.ended_at), each.was_last);
  }
  const auto branch = [&](const IncarnationTable& /*table*/, std::string_view prefix) {
    return fmt::format("{}_candidates($1::text, '[{}]'::jsonb)::text, NULL, NULL", prefix, list);
  };
  registry.call_each(tables, branch, false);
}

// Returns whether one of the sources can use the ends of sessions.
bool report_children(Registry& registry, TableGroup tables, const ChildReport& report) {
  std::vector<std::string> ends;
  ends.reserve(report.ended.size());
  for (const ChildReport::End& end : report.ended) {
    ends.push_back(fmt::format(R"({{"is_session": {}, "pid": {}, "age": {}}})", end.is_session,
                               end.pid, end.age.count()));
  }
  const std::string arguments =
      fmt::format("$1::text, {}, {}::integer[], '[{}]'::pg_catalog.jsonb", report.forks,
                  report.alive ? fmt::format("'{{{}}}'", fmt::join(*report.alive, ",")) : "NULL",
                  fmt::join(ends, ","));
  const auto branch = [&](const IncarnationTable& /*table*/, std::string_view prefix) {
    return fmt::format("{}_children({})::text, NULL, NULL", prefix, arguments);
  };
  const Result result = registry.call_each(tables, branch, false);
  for (int row = 0; row < result.rows(); ++row) {
    if (result.text(row, 1) == "true") return true;
  }
  return false;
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
  const std::vector<OwnSession> sessions = own_sessions(registry_);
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
      tables_, [](const Registration& each) { return each.table.is_preset; },
      [this](TableGroup group) { report_candidates(registry_, group, candidates_.lost()); },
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
      tables_, [](const Registration& each) { return each.table.is_preset; },
      [this](TableGroup group) {
        const bool uses_sessions = report_children(registry_, group, current_report());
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
