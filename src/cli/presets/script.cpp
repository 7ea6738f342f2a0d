#include "cli/presets/script.hpp"

#include <algorithm>
#include <functional>
#include <map>
#include <sstream>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "cli/presets/quoting.hpp"

namespace ql3::cli::presets {

namespace {

constexpr std::string_view script_start = R"(BEGIN ISOLATION LEVEL READ COMMITTED;
SET LOCAL search_path = pg_catalog, pg_temp;
SET LOCAL client_min_messages = warning;
)";

constexpr std::string_view maintenance_lock = R"(
-- This lock blocks no reads or writes. The wait is long enough to make autovacuum yield.
SET LOCAL lock_timeout = '3s';
LOCK TABLE @table@ IN SHARE UPDATE EXCLUSIVE MODE;
)";

constexpr std::string_view short_timeouts = R"(
-- The next statement blocks writes, so it gives up quickly. Repeat the transaction if it does.
SET LOCAL lock_timeout = '200ms';
SET LOCAL statement_timeout = '800ms';
)";

// The default schema is known not to be a keyword, and stays unquoted.
bool in_default_schema(const Queue& queue) { return queue.schema == queue.preset.default_schema; }

std::map<std::string, std::string> placeholders_of(const Queue& queue) {
  const Preset& preset = queue.preset;
  const Settings& settings = queue.settings;
  const std::string schema = in_default_schema(queue) ? queue.schema : sql_identifier(queue.schema);
  std::string max_deaths = settings.max_deaths ? std::to_string(*settings.max_deaths) : "NULL";
  if (settings.fail_on_death) max_deaths = "1";
  // Sessions outlive an attach, and must not reuse what they cached under other settings.
  const std::size_t cache = std::hash<std::string>()(queue.schema + installation_comment(queue));
  return {{"@schema@", schema},
          {"@prefix@", "ql3_" + preset.kind},
          {"@table@", schema + "." + preset.table},
          {"@source@", schema + "." + preset.view},
          {"@transition@", schema + "." + preset.transition},
          {"@records@", preset.records},
          {"@releases@", preset.releases},
          {"@columns@", fmt::format("{}", fmt::join(preset.columns, " "))},
          {"@max_deaths@", max_deaths},
          {"@trust_pooler@", settings.trust_pooler ? "true" : "false"},
          {"@cache@", fmt::format("ql3_preset.worker_{:x}", cache)}};
}

// One statement, so that statement_timeout limits all of it.
std::string as_one_statement(const Queue& queue, RunAs run_as, std::string_view body) {
  if (run_as == RunAs::session) {
    return fmt::format("DO $run$ BEGIN EXECUTE $preset$\n{}$preset$; END $run$;\n", body);
  }
  return fmt::format("SELECT ql3.ql3_run_as_owner('@schema@.{}', $preset$\n{}$preset$);\n",
                     queue.preset.table, body);
}

}  // namespace

std::string render(const Queue& queue, std::string_view text) {
  constexpr std::string_view literal_start = "'@schema@";
  const auto placeholders = placeholders_of(queue);
  std::string sql;
  while (!text.empty()) {
    if (text.starts_with(literal_start) && !in_default_schema(queue)) {
      // The schema begins a string literal, which the template continues and closes.
      sql += sql_literal(double_quoted(queue.schema));
      sql.pop_back();
      text.remove_prefix(literal_start.size());
      continue;
    }
    const auto found = text.front() == '@'
                           ? placeholders.find(std::string(text.substr(0, text.find('@', 1) + 1)))
                           : placeholders.end();
    if (found == placeholders.end()) {
      sql += text.front();
      text.remove_prefix(1);
    } else {
      sql += found->second;
      text.remove_prefix(found->first.size());
    }
  }
  return sql;
}

std::string application_notes(const Queue& queue) {
  std::istringstream lines(render(queue, queue.preset.notes));
  std::string notes;
  for (std::string line; std::getline(lines, line);) {
    if (line.starts_with("-- ")) notes += line.substr(3) + "\n";
  }
  return notes;
}

std::string check_script(const Queue& queue, RunAs run_as) {
  return render(queue, fmt::format("{}SET LOCAL lock_timeout = '3s';\n{}COMMIT;\n", script_start,
                                   as_one_statement(queue, run_as, queue.preset.check)));
}

std::string install_script(const Queue& queue, RunAs run_as) {
  const Preset& preset = queue.preset;
  std::string body = "LOCK TABLE @table@ IN SHARE ROW EXCLUSIVE MODE;\n\n";
  if (!preset.index_name.empty()) {
    body += fmt::format(
        "-- Finds the index that was built concurrently, or adopts those of the partitions.\n"
        "CREATE INDEX IF NOT EXISTS {} ON @table@\n  {};\n\n",
        preset.index_name, preset.index_definition);
  }
  body += preset.install;
  body += fmt::format(
      "COMMENT ON FUNCTION @transition@(text, text, timestamptz, text, jsonb) IS\n  {};\n",
      sql_literal(installation_comment(queue)));
  return render(queue, fmt::format("{}{}{}{}COMMIT;\n", script_start, maintenance_lock,
                                   short_timeouts, as_one_statement(queue, run_as, body)));
}

std::string remove_script(const Queue& queue, std::string_view first) {
  std::string body = queue.preset.remove;
  if (!queue.preset.index_name.empty()) {
    body += fmt::format("DROP INDEX IF EXISTS @schema@.{};\n", queue.preset.index_name);
  }
  // Dropping runs no code of the owner, so it needs no change of role.
  return fmt::format("{}{}{}{}{}COMMIT;\n", script_start,
                     queue.owner.empty() ? "" : render(queue, maintenance_lock), first,
                     short_timeouts, render(queue, as_one_statement(queue, RunAs::session, body)));
}

}  // namespace ql3::cli::presets
