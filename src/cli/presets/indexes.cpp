#include "cli/presets/indexes.hpp"

#include <chrono>
#include <future>
#include <thread>

#include <fmt/format.h>

#include "cli/base/log.hpp"
#include "cli/presets/quoting.hpp"
#include "cli/presets/script.hpp"
#include "client/store_error.hpp"

namespace ql3::cli::presets {

namespace {

constexpr auto index_catalog_limit = std::chrono::seconds(30);
constexpr auto index_build_limit = std::chrono::hours(24);
constexpr auto index_progress_period = std::chrono::seconds(2);

// The table itself or its leaf partitions, unless the table's index is complete.
constexpr const char* leaf_query = R"(
SELECT n.nspname, t.relname, wanted.name, i.indisvalid
  FROM pg_catalog.pg_class AS t
  JOIN pg_catalog.pg_namespace AS n ON n.oid = t.relnamespace
 CROSS JOIN LATERAL (SELECT CASE WHEN t.oid = $1::oid THEN $2::text
                                 ELSE $2::text || '_' || t.oid::text END::name) AS wanted (name)
  LEFT JOIN pg_catalog.pg_class AS c ON c.relnamespace = n.oid AND c.relname = wanted.name
  LEFT JOIN pg_catalog.pg_index AS i ON i.indexrelid = c.oid AND i.indrelid = t.oid
 WHERE t.relkind = 'r'
   AND t.oid IN (SELECT $1::oid
                 UNION SELECT relid::oid FROM pg_catalog.pg_partition_tree($1::oid::regclass))
   AND NOT EXISTS (SELECT FROM pg_catalog.pg_index AS done
                     JOIN pg_catalog.pg_class AS d ON d.oid = done.indexrelid
                    WHERE done.indrelid = $1::oid AND done.indisvalid
                      AND d.relname = $2::text::name)
 ORDER BY t.oid)";

// After a table was replaced, the former table's index still has the name.
constexpr const char* replaced_index_query = R"(
SELECT c.oid
  FROM pg_catalog.pg_class AS t
  JOIN pg_catalog.pg_class AS c ON c.relnamespace = t.relnamespace AND c.relname = $2::name
  JOIN pg_catalog.pg_index AS i ON i.indexrelid = c.oid
 WHERE t.oid = $1::oid AND i.indrelid <> t.oid)";

constexpr const char* index_progress_query = R"(
SELECT relid::regclass, phase, blocks_done, blocks_total, current_locker_pid
  FROM pg_catalog.pg_stat_progress_create_index
 WHERE datname = pg_catalog.current_database()
   AND $1::oid IN (relid, pg_catalog.pg_partition_root(relid::regclass)::oid))";

struct LeafIndex {
  std::string schema;  // all three are quoted
  std::string table;
  std::string name;
  bool exists = false;
  bool valid = false;

  std::string drop() const {
    return fmt::format("DROP INDEX CONCURRENTLY IF EXISTS {}.{};", schema, name);
  }
};

std::vector<LeafIndex> leaf_indexes(Connection& connection, const Queue& queue) {
  if (queue.preset.index_name.empty() || queue.owner.empty()) return {};
  const Parameter parameters[] = {queue.table_oid, queue.preset.index_name};
  const Result rows = connection.query(leaf_query, parameters, index_catalog_limit);
  std::vector<LeafIndex> leaves;
  for (int row = 0; row < rows.rows(); ++row) {
    const std::string schema(rows.text(row, 0));
    const bool exists = !rows.is_null(row, 3);
    leaves.push_back({schema == queue.preset.default_schema ? schema : sql_identifier(schema),
                      sql_identifier(rows.text(row, 1)), sql_identifier(rows.text(row, 2)), exists,
                      exists && rows.boolean(row, 3)});
  }
  return leaves;
}

// Returns whether an index is being built on the queue's table.
bool log_index_progress(Connection& connection, const Queue& queue) {
  const Parameter parameters[] = {queue.table_oid};
  const Result rows = connection.query(index_progress_query, parameters, index_catalog_limit);
  for (int row = 0; row < rows.rows(); ++row) {
    std::string detail;
    if (rows.text(row, 1).starts_with("waiting")) {
      detail = fmt::format(" (open transaction in backend {})", rows.text(row, 4));
    } else if (rows.integer(row, 3) > 0) {
      detail = fmt::format(" ({}%)", 100 * rows.integer(row, 2) / rows.integer(row, 3));
    }
    log::info("index on {}: {}{}", rows.text(row, 0), rows.text(row, 1), detail);
  }
  return rows.rows() > 0;
}

// A concurrent build cannot use SET LOCAL. The session is changed only if the role's timeouts would
// cancel the build, and is reset afterwards, because a pooler may pass it on.
void run_without_timeouts(Connection& connection, const std::string& statement) {
  const bool limited = connection
                           .query(
                               "SELECT pg_catalog.current_setting('statement_timeout') <> '0'"
                               " OR pg_catalog.current_setting('lock_timeout') <> '0'",
                               {}, index_catalog_limit)
                           .boolean(0, 0);
  const auto reset = [&] {
    if (limited) connection.run("RESET statement_timeout; RESET lock_timeout", index_catalog_limit);
  };
  if (limited) {
    connection.run("SET statement_timeout = 0; SET lock_timeout = 0", index_catalog_limit);
  }
  try {
    connection.run(statement, index_build_limit);
  } catch (const StoreError&) {
    reset();
    throw;
  }
  reset();
}

}  // namespace

std::vector<std::string> index_statements(Connection& connection, const Queue& queue) {
  std::vector<std::string> statements;
  const std::string& name = queue.preset.index_name;
  if (name.empty() || queue.owner.empty()) return statements;
  const Parameter parameters[] = {queue.table_oid, name};
  const Result replaced = connection.query(replaced_index_query, parameters, index_catalog_limit);
  if (replaced.rows() > 0) {
    // Renaming blocks no writes. The install script drops it.
    statements.push_back(
        render(queue, fmt::format("ALTER INDEX @schema@.{0} RENAME TO {0}_replaced_{1};", name,
                                  replaced.text(0, 0))));
  }
  for (const LeafIndex& leaf : leaf_indexes(connection, queue)) {
    if (leaf.valid) continue;
    if (leaf.exists) statements.push_back(leaf.drop());
    statements.push_back(fmt::format("CREATE INDEX CONCURRENTLY IF NOT EXISTS {} ON {}.{}\n  {};",
                                     leaf.name, leaf.schema, leaf.table,
                                     queue.preset.index_definition));
  }
  return statements;
}

void build_indexes(const ConnectionOptions& database, const Queue& queue) {
  if (queue.preset.index_name.empty()) return;
  Connection builder(database);
  Connection monitor(database);
  // The server continues the build of an interrupted attach, and two builds would deadlock.
  while (log_index_progress(builder, queue)) std::this_thread::sleep_for(index_progress_period);
  for (const std::string& statement : index_statements(builder, queue)) {
    auto build = std::async(std::launch::async, [&] { run_without_timeouts(builder, statement); });
    while (build.wait_for(index_progress_period) == std::future_status::timeout) {
      try {
        if (!log_index_progress(monitor, queue)) log::info("index: waiting for other transactions");
      } catch (const StoreError& error) {
        log::warn("cannot read the progress of the index build: {}", error.what());
      }
    }
    build.get();
  }
}

void drop_partition_indexes(Connection& connection, const Queue& queue) {
  for (const LeafIndex& leaf : leaf_indexes(connection, queue)) {
    if (leaf.exists) run_without_timeouts(connection, leaf.drop());
  }
}

}  // namespace ql3::cli::presets
