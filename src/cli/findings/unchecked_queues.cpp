#include "cli/findings/unchecked_queues.hpp"

#include <algorithm>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "cli/base/remedy.hpp"
#include "cli/presets/install.hpp"
#include "cli/presets/quoting.hpp"
#include "cli/presets/table/condition.hpp"
#include "cli/presets/table/same_options.hpp"
#include "cli/presets/table/sql_text.hpp"
#include "client/store_error.hpp"

namespace ql3::cli::findings {

namespace {

bool was_never_used(inspect::QueueReader& reader, const presets::Queue& queue) {
  try {
    return !reader.rows(queue, inspect::QueueReader::section(queue, "never_used")).empty();
  } catch (const StoreError&) {
    return false;  // A table that cannot be read may have jobs.
  }
}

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

// An unused table must not fail the check of a deploy that has set up the application's real queue.
Finding not_set_up_finding(inspect::QueueReader& reader, const presets::Queue& queue,
                           bool has_registered_queue) {
  const std::string& kind = queue.settings.kind;
  const std::string fix = "run " + setup_command(kind);
  const auto is_set_up = [](const presets::Queue& each) { return each.installed_revision != 0; };
  const inspect::QueueSnapshot all = reader.queues();
  if (queue.preset.is_often_unused &&
      (has_registered_queue || std::ranges::any_of(all, is_set_up)) &&
      was_never_used(reader, queue)) {
    return advisory(warning("not_set_up",
                            "ql3 is not set up for this queue, whose table has never held a job",
                            "if you begin to use it, " + fix)
                        .of(kind));
  }
  return advisory(failure("not_set_up", "ql3 is not set up for this queue", fix).of(kind));
}

// Only a warning, because an application that has changed its library may have left the table
// behind.
Finding unsupported_finding(const std::string& unsupported) {
  return advisory(warning("unsupported_release", unsupported,
                          "if it is in use, upgrade the library, or run " +
                              printed_command("setup", "--table NAME OPTIONS")));
}

Finding no_queue_finding(bool has_table, const std::string& unsupported) {
  if (!unsupported.empty() && !has_table)
    return failure("no_queue", unsupported, unsupported_finding(unsupported).fix);
  return failure(
      "no_queue",
      has_table ? "no queue is set up for this role" : "no queue was found in this database",
      "run " + printed_command("setup") + ", which suggests the options for a table of your own");
}

Finding unreadable_finding(const presets::Queue* queue, const char* what, const StoreError& error) {
  const std::string& message = error.server().message;
  std::string fix = error.server().hint;
  if (error.code() == StoreCode::denied && !fix.empty()) {
    fix.clear();
  } else if (error.code() == StoreCode::denied) {
    fix = queue == nullptr
              ? "connect as the owner of the queue's tables, which with the extension also needs "
                "the observer profile for its own kinds of job"
              : fmt::format(R"(connect as role "{}", which owns the queue's tables)",
                            queue->last_owner());
  }
  return failure("unreadable",
                 fmt::format("cannot see {} ({})", what, message.empty() ? error.what() : message),
                 fix)
      .of(queue == nullptr ? "" : queue->settings.kind);
}

Finding closed_queue_finding(const presets::Queue& queue) {
  const std::string fix = fmt::format(
      R"(connect as role "{}", or with the observer profile if the extension recovers the queue)",
      queue.last_owner());
  return advisory(failure("unreadable", "this login cannot check its jobs", fix))
      .of(queue.settings.kind);
}

// Only a warning, because a framework's migrations create job tables that many teams never use.
Finding unreported_queue_finding(const presets::Queue& queue) {
  const char* const text = queue.installed_revision == 0
                               ? "ql3 is not set up for this queue"
                               : "this queue is not registered, or this role cannot see that";
  return warning("not_set_up", text, "run ql3 doctor as the owner of its table")
      .of(queue.settings.kind);
}

bool is_new_tenant(const presets::Queue& queue, std::span<const presets::Queue> all) {
  return queue.installed_revision == 0 && queue.has_columns &&
         std::ranges::any_of(all, [&](const presets::Queue& each) {
           return each.installed_revision != 0 && each.preset.name == queue.preset.name;
         });
}

// A customer can sign up between two deploys, and nothing else tells of that tenant's stuck jobs.
Finding new_tenant_finding(const presets::Queue& queue) {
  Finding finding = warning(
      "not_set_up",
      fmt::format("ql3 is not set up in schema {}, so it neither sees nor recovers the jobs there",
                  queue.schema),
      "run " + setup_command(queue.settings.kind));
  finding.is_event = true;
  return finding.of(queue.settings.kind);
}

Finding other_owner_finding(const presets::Queue& queue) {
  Finding finding =
      warning("other_owner", "this login cannot check its jobs",
              fmt::format(R"(check and report them as role "{}")", queue.last_owner()));
  finding.is_event = true;
  return finding.of(queue.settings.kind);
}

Finding other_registry_finding(const std::string& obstacle, bool is_expected) {
  const std::string text = fmt::format("cannot see the queues of another role ({})", obstacle);
  if (is_expected) return advisory(warning("other_owner", text, {}));
  return advisory(failure(
      "other_owner", text,
      "if each owner checks its own queues, pass --own-queues to ql3 doctor and ql3 status"));
}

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
