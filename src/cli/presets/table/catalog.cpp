#include "cli/presets/table/catalog.hpp"

#include <algorithm>
#include <set>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "cli/base/log.hpp"
#include "cli/presets/quoting.hpp"
#include "cli/presets/table/condition.hpp"
#include "cli/presets/table/mistakes.hpp"
#include "cli/presets/table/placeholders.hpp"
#include "cli/presets/table/sql_text.hpp"
#include "cli/presets/table/worker_columns.hpp"
#include "client/store_error.hpp"

namespace ql3::cli::presets {

namespace {

constexpr auto table_catalog_limit = std::chrono::seconds(30);

// Also finds names that differ only in case, for the hint.
constexpr const char* named_tables_query = R"(
SELECT t.oid, n.nspname, t.relname, pg_catalog.pg_get_userbyid(t.relowner),
       t.relkind IN ('r', 'p'),
       pg_catalog.array_position(pg_catalog.current_schemas(false), n.nspname) IS NOT NULL
  FROM pg_catalog.pg_class AS t JOIN pg_catalog.pg_namespace AS n ON n.oid = t.relnamespace
 WHERE pg_catalog.lower(t.relname::text) = pg_catalog.lower($2::name::text COLLATE "C")
   AND t.relkind IN ('r', 'p', 'v', 'm', 'f') AND ($1::name = '' OR n.nspname = $1::name)
   AND n.nspname::text !~ '^pg_' AND n.nspname <> 'information_schema'
 ORDER BY pg_catalog.array_position(pg_catalog.current_schemas(false), n.nspname), n.nspname)";

// Only a superuser can create an operator class, so its operator is safe to call.
constexpr const char* table_columns_query = R"(
SET LOCAL search_path = pg_catalog, pg_temp;
WITH RECURSIVE columns (number, name, type) AS (
  SELECT attnum, attname, atttypid FROM pg_attribute
   WHERE attrelid = {} AND attnum > 0 AND NOT attisdropped
  UNION ALL
  SELECT number, name, typbasetype FROM columns JOIN pg_type ON oid = type WHERE typtype = 'd')
SELECT c.name, n.nspname, t.typname,
       CASE WHEN EXISTS (SELECT FROM pg_opclass WHERE opcintype = t.oid AND opcnamespace = n.oid)
            THEN n.nspname ELSE 'pg_catalog' END
  FROM columns AS c JOIN pg_type AS t ON t.oid = c.type AND t.typtype <> 'd'
  JOIN pg_namespace AS n ON n.oid = t.typnamespace
 ORDER BY c.number)";

// One row for each column of each index that could be the key, the best first.
constexpr const char* table_keys_query = R"(
SET LOCAL search_path = pg_catalog, pg_temp;
SELECT i.indexrelid, a.attname
  FROM pg_index AS i, unnest(i.indkey[0:i.indnkeyatts - 1]) WITH ORDINALITY AS k (number, place)
  JOIN pg_attribute AS a ON a.attrelid = {0} AND a.attnum = k.number
 WHERE i.indrelid = {0} AND i.indisunique AND i.indisvalid AND i.indpred IS NULL
   AND i.indexprs IS NULL
   AND NOT EXISTS (SELECT FROM pg_attribute
                    WHERE attrelid = i.indrelid AND NOT attnotnull
                      AND attnum = ANY (i.indkey[0:i.indnkeyatts - 1]))
 ORDER BY i.indisprimary DESC, i.indnkeyatts, i.indexrelid, k.place)";

// The path that the table's owner gets at login, and then this session's.
constexpr const char* table_path_query = R"(
SELECT n.nspname
  FROM pg_catalog.pg_namespace AS n,
       LATERAL (SELECT pg_catalog.min(pg_catalog.strpos(
                         pg_catalog.replace(pg_catalog.translate(setting, '=', ','), ', ', ',')
                           || ',', ',' || pg_catalog.quote_ident(n.nspname::text) || ','))
                  FROM pg_catalog.pg_db_role_setting, pg_catalog.unnest(setconfig) AS setting
                 WHERE pg_catalog.pg_get_userbyid(setrole) = $1::name
                   AND setdatabase IN (0::oid, (SELECT oid FROM pg_catalog.pg_database
                                                 WHERE datname = current_catalog))
                   AND pg_catalog.starts_with(setting, 'search_path=')) AS owner (place)
 WHERE n.nspname::text !~ '^pg_'
   AND (owner.place > 0 OR n.nspname = ANY (pg_catalog.current_schemas(false))
        OR n.nspname = $2::name)
 ORDER BY nullif(owner.place, 0),
          pg_catalog.array_position(pg_catalog.current_schemas(false), n.nspname))";

using ColumnNames = std::set<std::string>;

ColumnNames names_in(std::string_view option, const std::string& text) {
  ColumnNames names;
  for (const SqlToken& token : split_sql(option, text)) {
    if (token.is_name()) names.insert(token.value);
  }
  return names;
}

// A key that changes with the job's state would give one job several IDs. In a table that is
// partitioned by status, taking a job is even a delete and an insert.
std::vector<TableColumn> choose_key(Connection& connection, const TableName& table,
                                    const std::vector<TableColumn>& columns,
                                    const ColumnNames& changing) {
  const Result rows =
      connection.query_script(fmt::format(table_keys_query, table.oid), table_catalog_limit);
  std::string obstacle;
  for (int row = 0; row < rows.rows();) {
    std::vector<TableColumn> key;
    bool is_stable = true;
    for (const auto index = rows.text(row, 0); row < rows.rows() && rows.text(row, 0) == index;
         ++row) {
      const auto column = std::ranges::find(columns, rows.text(row, 1), &TableColumn::name);
      if (column == columns.end() || changing.contains(column->name)) {
        is_stable = false;
        obstacle = rows.text(row, 1);
      } else {
        key.push_back(*column);
      }
    }
    if (is_stable) return key;
  }
  if (obstacle.empty()) {
    throw OptionError("--table", fmt::format("{} needs a primary key, or a unique index on NOT "
                                             "NULL columns",
                                             table.name));
  }
  throw OptionError("--table", fmt::format("the key of {} contains column {}, which --running or "
                                           "--requeue uses; a job's key must not change",
                                           table.name, double_quoted(obstacle)));
}

void require_columns(std::string_view option, const std::vector<std::string>& wanted,
                     const std::vector<TableColumn>& columns) {
  std::vector<std::string> names;
  names.reserve(columns.size());
  for (const TableColumn& each : columns) names.push_back(each.name);
  for (const std::string& name : wanted) {
    if (std::ranges::find(names, name) != names.end()) continue;
    const std::string cause = missing_quotes(name, names);
    throw OptionError(option, cause.empty()
                                  ? fmt::format("column {} does not exist", double_quoted(name))
                                  : cause);
  }
}

void warn_if_still_running(std::string_view option, const std::string& assignments,
                           const ColumnNames& running) {
  const std::vector<std::string> assigned = assigned_columns(split_sql(option, assignments));
  if (assigned.empty() ||
      std::ranges::any_of(assigned, [&](const auto& name) { return running.contains(name); })) {
    return;
  }
  log::warn("{} sets no column of --running; it is rolled back if the job still matches", option);
}

}  // namespace

TableName find_table(Connection& connection, const std::string& spelled,
                     const std::string& schema) {
  const std::vector<SqlToken> parts = split_sql("--table", spelled);
  const bool is_qualified = parts.size() == 3 && parts[0].is_name() && parts[1].is(".");
  if ((parts.size() != 1 && !is_qualified) || !parts.back().is_name()) {
    throw OptionError("--table", "write the name as in SQL, such as jobs or app.\"Job Queue\"");
  }
  if (is_qualified && !schema.empty() && schema != parts[0].value) {
    throw OptionError("--table", "it names another schema than --schema");
  }
  const std::string& name = parts.back().value;
  const Parameter parameters[] = {is_qualified ? parts[0].value : schema, name};
  const Result rows = connection.query(named_tables_query, parameters, table_catalog_limit);
  std::string hint = "Connect to the application's database, and run its migrations first.";
  std::vector<int> found;
  for (int row = 0; row < rows.rows(); ++row) {
    if (rows.text(row, 2) == name) {
      found.push_back(row);
    } else {
      hint = fmt::format("A name with capitals needs quotes: --table '{}'.",
                         double_quoted(rows.text(row, 2)));
    }
  }
  if (found.empty()) throw StoreError("55000", {"found no table " + spelled, "", hint});
  const int row = found.front();
  if (found.size() > 1 && !rows.boolean(row, 5)) {
    throw OptionError("--table", fmt::format("several schemas have a table {}; name one", spelled));
  }
  if (!rows.boolean(row, 4)) {
    throw OptionError("--table", fmt::format("{} is not a plain or partitioned table", spelled));
  }
  const auto text = [&](int column) { return std::string(rows.text(row, column)); };
  return {text(0), text(1), text(2), text(3)};
}

bool has_schema(Connection& connection, const std::string& name) {
  constexpr const char* query = "SELECT FROM pg_catalog.pg_namespace WHERE nspname = $1::name";
  const Parameter parameters[] = {name};
  return connection.query(query, parameters, table_catalog_limit).rows() > 0;
}

std::vector<TableColumn> read_table_columns(Connection& connection, const TableName& table) {
  const Result rows =
      connection.query_script(fmt::format(table_columns_query, table.oid), table_catalog_limit);
  std::vector<TableColumn> columns;
  for (int row = 0; row < rows.rows(); ++row) {
    const auto text = [&](int column) { return std::string(rows.text(row, column)); };
    columns.push_back({text(0), text(1), text(2), text(3)});
  }
  return columns;
}

void describe_table(Connection& connection, const TableName& name, JobTable& table) {
  const TableOptions& options = table.options;
  const std::vector<TableColumn> columns = read_table_columns(connection, name);
  qualified_condition(options.running, columns, "");
  require_columns("--ignore-columns", ignored_columns(options), columns);

  const ColumnNames running = names_in("--running", options.running);
  ColumnNames changing = running;
  for (const std::string& each : assigned_columns(split_sql("--requeue", options.requeue))) {
    changing.insert(each);
  }
  ColumnNames holder;
  if (!options.worker.empty()) {
    const WorkerColumns named = worker_columns(options, columns);
    holder = {named.worker.name, named.started.name};
    changing.insert(holder.begin(), holder.end());
  }
  table.key = choose_key(connection, name, columns, changing);
  warn_if_still_running("--requeue", options.requeue, running);
  warn_if_still_running("--fail", options.fail, running);

  ColumnNames needed = running;
  needed.merge(holder);
  needed.merge(names_in("--requeue", options.requeue));
  needed.merge(names_in("--fail", options.fail));
  needed.merge(names_in("--fail-when", options.fail_when));
  table.columns = columns;
  std::erase_if(table.columns,
                [&](const TableColumn& each) { return !needed.contains(each.name); });

  const Parameter parameters[] = {name.owner, name.schema};
  const Result path = connection.query(table_path_query, parameters, table_catalog_limit);
  for (int row = 0; row < path.rows(); ++row) {
    if (std::ranges::find(table.search_path, path.text(row, 0)) == table.search_path.end()) {
      table.search_path.emplace_back(path.text(row, 0));
    }
  }
}

}  // namespace ql3::cli::presets
