#include "cli/presets/table/deploy_notes.hpp"

#include <algorithm>
#include <optional>

#include <fmt/format.h>

#include "cli/base/database_in_use.hpp"
#include "cli/presets/quoting.hpp"
#include "cli/presets/table/mistakes.hpp"
#include "cli/presets/table/sql_text.hpp"

namespace ql3::cli::presets {

namespace {

// The names only choose a note, so a wrong guess does no harm.
constexpr const char* attempt_columns_query = R"(
SELECT attname, pg_catalog.quote_ident(attname), attname::text ~* 'max|limit' AS is_limit
  FROM pg_catalog.pg_attribute JOIN pg_catalog.pg_type AS t ON t.oid = atttypid
 WHERE attrelid = $1::oid AND attnum > 0 AND typcategory = 'N'
   AND attname::text ~* 'attempt|(re|^|_|max)(try|tries)'
   AND attname::text !~* 'left|remaining|delay|backoff|after|interval|timeout|sec|_(ms|at|id|by)$'
 ORDER BY attnum)";

struct AttemptColumns {
  std::string counter;  // both are quoted for SQL
  std::string limit;
  bool is_set_by_requeue = false;
};

AttemptColumns find_attempt_columns(const ConnectionOptions& database, const Queue& queue,
                                    const TableOptions& options) {
  const Parameter parameters[] = {queue.table_oid};
  const Result rows =
      Connection(database).query(attempt_columns_query, parameters, std::chrono::seconds(30));
  const auto assigned = assigned_columns(split_sql("--requeue", options.requeue));
  AttemptColumns found;
  for (int row = 0; row < rows.rows(); ++row) {
    std::string& column = rows.boolean(row, 2) ? found.limit : found.counter;
    if (column.empty()) column = rows.text(row, 1);
    if (std::ranges::count(assigned, rows.text(row, 0)) > 0) found.is_set_by_requeue = true;
  }
  return found;
}

// The limit is raised rather than the count lowered, because a worker may use the count as a fence.
std::string sparing_note(const AttemptColumns& columns, const Settings& settings,
                         const TableOptions& options) {
  std::string text = fmt::format(
      "If a worker increases {} when it takes a job, a deploy uses up an attempt, and ql3 cannot\n"
      "give it back.",
      columns.counter);
  if (columns.limit.empty()) return text + " Permit enough attempts for that.\n";
  // Each requeue then leaves an attempt, so only a job that must not run twice has a last one.
  // Another condition of the user's may protect more than that.
  const bool is_plain =
      options.fail_when.empty() ||
      options.fail_when == fmt::format("{} >= {}", columns.counter, columns.limit);
  const std::string is_last = is_plain ? columns.limit + " = 1" : options.fail_when;
  return text +
         fmt::format(
             " These options raise the job's limit at each requeue. That spares crashes too,\n"
             "so only --max-deaths then ends a crash loop:\n"
             "  --requeue {} --fail {} --fail-when {} --max-deaths {}\n",
             sql_for_shell(fmt::format("{0}, {1} = {1} + 1", options.requeue, columns.limit)),
             sql_for_shell(options.fail.empty() ? std::string(edit_marker) : options.fail),
             sql_for_shell(is_last), settings.max_deaths.value_or(5));
}

}  // namespace

std::string table_deploy_notes(const ConnectionOptions& database, const Queue& queue,
                               const TableOptions& options) {
  if (queue.preset.name != custom_table_preset) return {};
  std::string text;
  if (options.inserter_runs) {
    text =
        "ql3 counts deaths for each row. If each attempt inserts a new row, the application must "
        "limit\nthe attempts itself, or a job that kills its worker runs again without end.\n";
  }
  if (options.requeue.empty() || queue.settings.fail_on_death) return text;
  const AttemptColumns columns = find_attempt_columns(database, queue, options);
  if (columns.counter.empty() || columns.is_set_by_requeue) return text;
  return text + sparing_note(columns, queue.settings, options);
}

}  // namespace ql3::cli::presets
