#include "cli/oncall/crash_loops.hpp"

#include <fmt/format.h>

#include "cli/oncall/queue_facts.hpp"
#include "cli/presets/template.hpp"

namespace ql3::cli::oncall {

namespace {

// Two lost hosts can interrupt a healthy job twice. A custom source does not tell whether a job has
// finished or awaits a retry, so a loop also counts as over after an hour without a death.
constexpr const char* crash_loop_condition =
    "(deaths >= 3 OR shutdowns > 20) AND last_death > pg_catalog.statement_timestamp() - interval "
    "'1 hour'";

}  // namespace

bool can_read_history(Connection& connection) {
  return fetch(connection, "SELECT pg_catalog.has_table_privilege('ql3.history', 'SELECT')")
      .at(0)
      .flag(0);
}

std::string recent_deaths_query(const std::string& history) {
  return presets::fill_script(recent_deaths_template, {{"history", history}});
}

std::string crash_loops_query(const std::string& history) {
  return fmt::format(
      "SELECT kind, id, deaths, {}, shutdowns FROM ({}) AS jobs WHERE {}"
      " ORDER BY deaths DESC, last_death DESC, id",
      age_of("last_death"), recent_deaths_query(history), crash_loop_condition);
}

std::optional<CrashLoop> worst_crash_loop(const std::vector<Row>& rows, QueueFacts* facts) {
  if (rows.empty()) return std::nullopt;
  std::vector<std::string> ids;
  ids.reserve(rows.size());
  for (const Row& row : rows) ids.push_back(row[1]);
  const auto unfinished = facts != nullptr ? facts->unfinished(rows[0][0], ids) : std::nullopt;
  std::optional<CrashLoop> worst;
  for (const Row& row : rows) {
    if (unfinished && !unfinished->contains(row[1])) continue;
    if (!worst) worst = CrashLoop{row[0], row[1], row.number(2), row.age(3), 0, row.number(4)};
    ++worst->jobs;
  }
  return worst;
}

std::optional<CrashLoop> read_crash_loop(Connection& connection, const std::string& kind,
                                         const std::string& id) {
  if (!can_read_history(connection)) return std::nullopt;
  const std::string statement = "SELECT * FROM (" + crash_loops_query("ql3.history") +
                                ") AS loops WHERE kind = $1::text AND id = $2::text";
  return worst_crash_loop(fetch(connection, statement, {kind, id}), queue_facts());
}

std::string deaths_text(const CrashLoop& loop) {
  if (loop.shutdowns > 20) {
    return fmt::format(
        "{} of its workers were shut down, the last {}, so it outlasts the grace period or causes "
        "the shutdowns",
        loop.shutdowns, ago(loop.since_last));
  }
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
