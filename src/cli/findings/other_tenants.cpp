#include "cli/findings/other_tenants.hpp"

#include <algorithm>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "cli/presets/install.hpp"
#include "cli/presets/quoting.hpp"
#include "cli/presets/table/condition.hpp"
#include "cli/presets/table/same_options.hpp"
#include "cli/presets/table/sql_text.hpp"
#include "cli/base/remedy.hpp"
#include "client/store_error.hpp"

namespace ql3::cli::findings {

namespace {

// The tables that are not among {1}, each with the oldest of {0} that it resembles. Tenants are
// migrated one after another, so either table may have some more columns.
constexpr const char* similar_tables_query = R"(
WITH tables AS MATERIALIZED (
  SELECT t.oid, n.nspname, t.relname, t.relowner,
         ARRAY(SELECT attname FROM pg_attribute
                WHERE attrelid = t.oid AND attnum > 0 AND NOT attisdropped) AS columns
    FROM pg_class AS t JOIN pg_namespace AS n ON n.oid = t.relnamespace
   WHERE t.relname IN (SELECT relname FROM pg_class WHERE oid = ANY ({0}::oid[]))
     AND t.relkind IN ('r', 'p') AND NOT t.relispartition AND n.nspname !~ '^pg_')
SELECT DISTINCT ON (other.nspname, other.relname)
       other.oid, other.nspname, other.relname, pg_get_userbyid(other.relowner), original.oid
  FROM tables AS other JOIN tables AS original USING (relname)
 WHERE other.oid <> ALL ({1}::oid[]) AND original.oid = ANY ({0}::oid[])
   AND (other.columns @> original.columns OR other.columns <@ original.columns)
 ORDER BY other.nspname, other.relname, other.relowner <> original.relowner, original.oid)";

constexpr const char* any_running_row_query = "SELECT FROM @table@ WHERE @condition@ LIMIT 1";

// The condition runs as the table's owner, and a qualified type could bring another role's code.
bool may_evaluate(const std::string& condition, const presets::Queue& original,
                  const presets::TableName& table) {
  return table.owner == original.installer ||
         std::ranges::none_of(presets::split_sql("--running", condition),
                              [](const presets::SqlToken& each) { return each.is("."); });
}

// Throws OptionError if the condition does not fit the table.
bool has_running_row(inspect::QueueReader& reader, const presets::Queue& other,
                     const presets::TableName& table, const std::string& running) {
  const std::string condition = presets::qualified_condition(
      running, presets::read_table_columns(reader.connection(), table), "");
  return !reader.rows(other, any_running_row_query, {{"condition", condition}}).empty();
}

std::optional<Finding> examine_similar_table(inspect::QueueReader& reader,
                                             const presets::Queue& original,
                                             const presets::TableName& table,
                                             bool skips_other_owners) {
  presets::Queue other = original;
  other.schema = table.schema;
  other.owner = table.owner;
  other.table_oid = table.oid;
  if (skips_other_owners && !presets::is_owner_login(reader.connection(), other))
    return std::nullopt;
  const presets::SameOptions options = presets::same_options(reader.connection(), original, table);
  std::string state = "ql3 cannot see whether it has running jobs";
  try {
    if (may_evaluate(options.running, original, table)) {
      if (!has_running_row(reader, other, table, options.running)) return std::nullopt;
      state = "has a running job that would not be recovered";
    }
  } catch (const presets::OptionError&) {
    return std::nullopt;
  } catch (const StoreError& error) {
    if (error.sqlstate().empty() && error.retryable()) throw;
    // The column has another type, which has no such value.
    if (error.sqlstate() == "22P02" || error.sqlstate() == "42883") return std::nullopt;
    const std::string& message = error.server().message;
    state += fmt::format(" ({})", message.empty() ? error.what() : message);
  }
  return warning(
      "table_not_set_up",
      fmt::format("table {}.{} has the columns of {}.{}, but is not set up, and {}", table.schema,
                  table.name, original.schema, table.name, state),
      fmt::format("unless it is a backup, run{}: {}",
                  table.owner == original.owner ? "" : fmt::format(" as role \"{}\"", table.owner),
                  printed_command("setup", options.arguments)));
}

}  // namespace

std::vector<Finding> examine_other_tenants(inspect::QueueReader& reader, bool skips_other_owners) {
  const inspect::QueueSnapshot queues = reader.queues();
  std::vector<std::string> attached;
  std::vector<std::string> known;  // a library's table has a finding of its own
  for (const presets::Queue& queue : queues) {
    if (queue.table_oid.empty()) continue;
    known.push_back(queue.table_oid);
    if (queue.settings.table) attached.push_back(queue.table_oid);
  }
  if (attached.empty()) return {};
  std::vector<Finding> found;
  for (const oncall::Row& row : oncall::rows_of(watch::query_pinned(
           reader.connection(),
           fmt::format(similar_tables_query, presets::sql_literal(array_parameter(attached)),
                       presets::sql_literal(array_parameter(known)))))) {
    const auto original = std::ranges::find_if(queues, [&](const presets::Queue& each) {
      return each.settings.table && each.table_oid == row[4];
    });
    if (const auto finding = examine_similar_table(
            reader, *original, {row[0], row[1], row[2], row[3]}, skips_other_owners))
      found.push_back(*finding);
  }
  return found;
}

}  // namespace ql3::cli::findings
