#include "cli/oncall/crash_loops.hpp"

#include <map>

#include <fmt/format.h>

#include "cli/oncall/queue_facts.hpp"

namespace ql3::cli::oncall {

namespace {

// Two deploys can interrupt a healthy job twice. A custom source does not tell whether a job has
// finished or awaits a retry, so a loop also counts as over after an hour without a death.
constexpr const char* crash_loop_condition =
    "deaths >= 3 AND last_death > pg_catalog.statement_timestamp() - interval '1 hour'";

void drop_finished_jobs(QueueFacts* facts, const std::string& kind, std::vector<CrashLoop>& loops) {
  if (facts == nullptr) return;
  std::vector<std::string> ids;
  ids.reserve(loops.size());
  for (const CrashLoop& loop : loops) ids.push_back(loop.id);
  if (const auto unfinished = facts->unfinished(kind, ids)) {
    std::erase_if(loops, [&](const CrashLoop& loop) { return !unfinished->contains(loop.id); });
  }
}

std::vector<CrashLoop> select_crash_loops(Connection& connection, QueueFacts* facts,
                                          const Parameter& kind, const Parameter& id) {
  if (!can_read_history(connection)) return {};
  const std::string statement = fmt::format(
      "SELECT kind, id, deaths, {} FROM ({}) AS jobs"
      " WHERE {} AND ($1::text IS NULL OR kind = $1::text AND id = $2::text)"
      " ORDER BY deaths DESC, last_death DESC, id",
      age_of("last_death"), recent_deaths_query, crash_loop_condition);
  std::map<std::string, std::vector<CrashLoop>> by_kind;
  for (const Row& row : fetch(connection, statement, {kind, id})) {
    by_kind[row[0]].push_back({row[0], row[1], row.number(2), row.age(3)});
  }
  std::vector<CrashLoop> worst;
  for (auto& [name, loops] : by_kind) {
    drop_finished_jobs(facts, name, loops);
    if (!loops.empty()) worst.emplace_back(loops.front()).jobs = std::ssize(loops);
  }
  return worst;
}

}  // namespace

bool can_read_history(Connection& connection) {
  return fetch(connection, "SELECT pg_catalog.has_table_privilege('ql3.history', 'SELECT')")
      .at(0)
      .flag(0);
}

std::vector<CrashLoop> read_crash_loops(Connection& connection, QueueFacts* facts) {
  return select_crash_loops(connection, facts, std::nullopt, std::nullopt);
}

std::optional<CrashLoop> read_crash_loop(Connection& connection, const std::string& kind,
                                         const std::string& id) {
  std::vector<CrashLoop> loops = select_crash_loops(connection, queue_facts(), kind, id);
  if (loops.empty()) return std::nullopt;
  return std::move(loops.front());
}

std::string deaths_text(const CrashLoop& loop) {
  return fmt::format("{} of its workers have died, the last {}", loop.deaths, ago(loop.since_last));
}

std::string summary_of(const CrashLoop& loop, bool is_running) {
  return fmt::format(
      "Job {} is in a crash loop: {}. {} To end the loop, fix the cause or cancel the job in its "
      "queue. With a preset, ql3 attach --max-deaths limits how often a job is requeued.",
      loop.id, deaths_text(loop),
      is_running ? "It is running again. If you park it, ql3 does not requeue it another time."
                 : "It is not running now, so it cannot be parked: it awaits its next attempt, or "
                   "has failed or finished.");
}

}  // namespace ql3::cli::oncall
