#include "cli/presets/table/survey.hpp"

#include <algorithm>
#include <array>
#include <map>
#include <optional>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include "cli/base/database_in_use.hpp"
#include "cli/presets/quoting.hpp"
#include "cli/presets/table/mistakes.hpp"
#include "cli/presets/table/trial.hpp"
#include "client/input/typed_text.hpp"
#include "client/store_error.hpp"

namespace ql3::cli::presets {

namespace {

constexpr auto survey_limit = std::chrono::seconds(30);
constexpr std::int64_t surveyed_rows_max = 2'000'000;
constexpr std::int64_t listed_rows_max = 100'000;
constexpr std::size_t listed_tables_max = 10;
constexpr std::size_t surveyed_states_max = 20;

// The tables' columns. A status has the constants that the schema has for it: those of its enum,
// constraints, partial indexes and default.
constexpr const char* surveyed_columns_query = R"(
SET LOCAL search_path = pg_catalog, pg_temp;
SELECT c.oid, n.nspname, c.relname, pg_get_userbyid(c.relowner),
       CASE WHEN n.nspname = 'public' THEN '' ELSE quote_ident(n.nspname) || '.' END
         || quote_ident(c.relname),
       c.relname ~* 'job|task|queue|outbox|work|(^|_)runs?(_|$)|execution',
       a.attname, quote_ident(a.attname), t.typcategory, a.attgenerated <> '', is_status,
       to_json(ARRAY(
         SELECT enumlabel::text FROM pg_enum WHERE enumtypid = t.oid AND is_status
         UNION
         SELECT replace((regexp_matches(source, '''((?:[^'']|'''')*)''', 'g'))[1], '''''', '''')
           FROM (SELECT pg_get_constraintdef(oid) FROM pg_constraint
                  WHERE contype = 'c'
                    AND (conrelid = c.oid AND conkey = ARRAY[a.attnum] OR contypid = t.oid)
                 UNION ALL
                 SELECT substring(pg_get_expr(indpred, c.oid)
                                  FROM '\(' || to_match || '(?:\)::text)? [^)]*')
                   FROM pg_index, regexp_replace(quote_ident(a.attname), '\W', '.', 'g') AS to_match
                  WHERE indrelid = c.oid
                 UNION ALL SELECT pg_get_expr(adbin, c.oid) FROM pg_attrdef
                            WHERE adrelid = c.oid AND adnum = a.attnum) AS sources (source)
          WHERE is_status AND t.typcategory = 'S' ORDER BY 1))
  FROM pg_class AS c JOIN pg_namespace AS n ON n.oid = c.relnamespace
  JOIN pg_attribute AS a ON a.attrelid = c.oid AND a.attnum > 0 AND NOT a.attisdropped
  JOIN pg_type AS t ON t.oid = a.atttypid,
       translate(lower(a.attname), '_ ', '') AS plain,
       LATERAL (SELECT t.typcategory IN ('S', 'E', 'N')
                       AND plain ~ '(status|state|phase)(type|id|code)?$') AS s (is_status)
 WHERE {}
 ORDER BY 6 DESC, n.nspname, c.relname, plain IN ('status', 'state') DESC,
          t.typcategory = 'E' AND is_status DESC, a.attnum)";

constexpr std::string_view state_columns_of_application = R"(
       c.relkind IN ('r', 'p') AND NOT c.relispartition AND c.relname !~ '^ql3_'
   AND n.nspname !~ '^(pg_|ql3$|ql3_|information_schema$)'
   AND (is_status OR plain ~ '^(is)?(running|locked|picked|processing|claimed|reserved)(at|by)?$'
        OR plain ~ '^(started|finished|completed|failed)at$'
        OR t.typcategory = 'B' AND c.relname ~* '(job|task|queue)s?$'))";

constexpr const char* referring_tables_query = R"(
SET LOCAL search_path = pg_catalog, pg_temp;
SELECT DISTINCT conrelid <> confrelid,
       format('%s (%s)', regexp_replace(conrelid::regclass::text, '^public\.', ''),
              (SELECT string_agg(quote_ident(attname), ', ' ORDER BY attnum) FROM pg_attribute
                WHERE attrelid = conrelid AND attnum = ANY (conkey)))
  FROM pg_constraint WHERE confrelid = {} AND conparentid = 0 ORDER BY 1, 2)";

struct SurveyedColumn {
  std::string name;
  std::string sql;
  char category = 'S';  // pg_type.typcategory
  bool is_generated = false;
  bool is_status = false;
  std::vector<std::string> constants;

  std::string constant(const nlohmann::json& value) const {
    if (value.is_null()) return "NULL";
    return category == 'N' ? value.get<std::string>() : sql_literal(value.get<std::string>());
  }

  // Many applications write '', 0 or false where others write NULL.
  std::string is_set() const {
    std::string column = sql_identifier(name);
    if (category == 'B') return column;
    if (category == 'S') return column + "::text <> ''";
    return column + (category == 'N' ? "::text <> '0'" : " IS NOT NULL");
  }
};

struct SurveyedTable {
  TableName table;
  std::string sql;
  bool has_job_name = false;
  std::vector<SurveyedColumn> columns;  // the likeliest status precedes any other
};

std::vector<SurveyedTable> read_surveyed_tables(Connection& connection,
                                                std::string_view condition) {
  const Result rows =
      connection.query_script(fmt::format(surveyed_columns_query, condition), survey_limit);
  std::vector<SurveyedTable> found;
  for (int row = 0; row < rows.rows(); ++row) {
    const auto text = [&](int column) { return std::string(rows.text(row, column)); };
    if (found.empty() || found.back().table.oid != text(0)) {
      found.push_back({{text(0), text(1), text(2), text(3)}, text(4), rows.boolean(row, 5), {}});
    }
    found.back().columns.push_back({text(6), text(7), text(8).at(0), rows.boolean(row, 9),
                                    rows.boolean(row, 10), nlohmann::json::parse(text(11))});
  }
  return found;
}

// For each value of the status, the commonest first: an array of that value, its number of rows,
// and the number in which each of `columns` is set. No other value leaves the server. Nothing if
// the table cannot be read.
std::optional<nlohmann::json> count_by_status(const ConnectionOptions& database,
                                              const TableName& table, const SurveyedColumn* status,
                                              std::span<const SurveyedColumn> columns,
                                              std::int64_t rows_max) {
  std::string counts = "0";
  for (const SurveyedColumn& each : columns)
    counts += fmt::format(", count(*) FILTER (WHERE {})", each.is_set());
  // A column named "state" can also hold a job's data, which does not belong in a log.
  const std::string value = fmt::format(
      "CASE WHEN length({0}::text) > 40 OR {0}::text ~ ('[\"/=' || chr(64) || ']')"
      " THEN '...' ELSE {0}::text END",
      status == nullptr ? "NULL" : sql_identifier(status->name));
  const std::string expression = fmt::format(
      "to_json(ARRAY(SELECT json_build_array({0}, count(*), (ARRAY[{1}])[2:])"
      " FROM (SELECT * FROM @table@ LIMIT {2}) AS sample GROUP BY {0}"
      " ORDER BY count(*) DESC, {0} LIMIT {3}))",
      value, counts, rows_max, surveyed_states_max + 1);
  Queue queue;
  queue.schema = table.schema;
  queue.preset.table = table.name;
  queue.preset.declared.emplace();
  try {
    const bool is_superuser = Connection(database)
                                  .query(
                                      "SELECT pg_catalog.current_setting('is_superuser')::boolean"
                                      " AND session_user <> $1::name",
                                      std::vector<Parameter>{table.owner}, survey_limit)
                                  .boolean(0, 0);
    const RunAs run_as = is_superuser ? RunAs::extension : RunAs::session;
    nlohmann::json states = nlohmann::json::parse(
        evaluate_as_owner(database, queue, run_as, expression), nullptr, false);
    if (states.is_array()) return states;
  } catch (const StoreError&) {
    // The catalog's facts remain.
  }
  return std::nullopt;
}

// "'done' (12 rows), 'queued' (1 row); only in the schema: 'failed'".
std::string status_values_text(const SurveyedColumn& status,
                               const std::optional<nlohmann::json>& states, bool with_counts) {
  std::vector<std::string> values;
  std::vector<std::string> unseen = status.constants;
  for (const nlohmann::json& state : states.value_or(nlohmann::json::array())) {
    values.push_back(status.constant(state[0]));
    if (with_counts)
      values.back() += fmt::format(" ({} row{})", state[1].dump(), state[1] == 1 ? "" : "s");
    if (state[0].is_string()) std::erase(unseen, state[0].get<std::string>());
  }
  if (values.size() > surveyed_states_max) values.back() = "others";
  std::string text = values.empty() ? fmt::format("{} has no known value", status.sql)
                                    : fmt::format("{} is {}", status.sql, fmt::join(values, ", "));
  if (unseen.empty()) return text;
  std::ranges::transform(unseen, unseen.begin(), sql_literal);
  if (values.empty()) return fmt::format("{} can be {}", status.sql, fmt::join(unseen, ", "));
  return fmt::format("{}, and can also be {}", text, fmt::join(unseen, ", "));
}

// Groups the columns by the states in which they are set. Without a status, all rows are one state.
void add_set_columns(const SurveyedTable& table, const SurveyedColumn* status,
                     const nlohmann::json& states, std::vector<std::string>& lines) {
  std::map<std::string, std::vector<std::string>> groups;
  for (std::size_t at = 0; at < table.columns.size(); ++at) {
    if (&table.columns[at] == status) continue;
    std::vector<std::string> values;
    for (const nlohmann::json& state : states) {
      if (state[2][at] > 0) values.push_back(status == nullptr ? "" : status->constant(state[0]));
    }
    std::string where;
    if (values.empty()) {
      where = "in no row";
    } else if (states.size() == 1 && states[0][2][at] < states[0][1]) {
      where = "only in some rows";
    } else if (status != nullptr && values.size() < states.size()) {
      where = fmt::format("only where {} is {}", status->sql, fmt::join(values, " or "));
    }
    if (!where.empty()) groups[where].push_back(table.columns[at].sql);
  }
  for (const auto& [where, names] : groups)
    lines.push_back(fmt::format("Set {}: {}.", where, fmt::join(names, ", ")));
}

const SurveyedColumn* likeliest_status(const SurveyedTable& table) {
  const auto found = std::ranges::find(table.columns, true, &SurveyedColumn::is_status);
  return found == table.columns.end() ? nullptr : &*found;
}

std::string column_names_text(const SurveyedTable& table) {
  std::vector<std::string> names(table.columns.size());
  std::ranges::transform(table.columns, names.begin(), &SurveyedColumn::sql);
  return fmt::to_string(fmt::join(names, ", "));
}

std::vector<std::string> facts_of_rows(const ConnectionOptions& database,
                                       const SurveyedTable& table) {
  const SurveyedColumn* const status = likeliest_status(table);
  const auto states =
      count_by_status(database, table.table, status, table.columns, surveyed_rows_max);
  std::vector<std::string> lines;
  if (status == nullptr) lines.push_back(table.sql + " has no column that is named like a status.");
  for (const SurveyedColumn& each : table.columns) {
    if (!each.is_status) continue;
    const auto own = &each == status
                         ? states
                         : count_by_status(database, table.table, &each, {}, listed_rows_max);
    lines.push_back(fmt::format("In {}, {}{}.", table.sql,
                                each.is_generated ? "the generated " : "",
                                status_values_text(each, own, &each == status)));
  }
  if (!states || states->empty()) {
    lines.push_back(fmt::format("{}, so check which of its columns a worker sets: {}.",
                                states ? "It has no rows" : "Its rows cannot be read",
                                column_names_text(table)));
    return lines;
  }
  if (states->size() <= surveyed_states_max) add_set_columns(table, status, *states, lines);
  std::int64_t rows = 0;
  for (const nlohmann::json& state : *states) rows += state[1].get<std::int64_t>();
  if (rows == surveyed_rows_max)
    lines.push_back(fmt::format("Only its first {} rows were read.", rows));
  return lines;
}

}  // namespace

std::vector<std::string> survey_table(const ConnectionOptions& database, const TableName& table,
                                      std::string_view command) {
  Connection connection(database);
  const std::vector<SurveyedTable> found = read_surveyed_tables(connection, "c.oid = " + table.oid);
  if (found.empty()) return {"The table has no columns."};
  const SurveyedTable& surveyed = found.front();
  std::vector<std::string> lines = facts_of_rows(database, surveyed);

  const Result keys =
      connection.query_script(fmt::format(referring_tables_query, table.oid), survey_limit);
  std::vector<std::string> referring;
  referring.reserve(static_cast<std::size_t>(keys.rows()));
  for (int row = 0; row < keys.rows(); ++row) referring.emplace_back(keys.text(row, 1));
  if (!referring.empty())
    lines.push_back(fmt::format("These tables refer to it: {}.", fmt::join(referring, ", ")));
  lines.emplace_back(
      "--running must match only rows that a worker holds, and none that waits for its retry or "
      "its children.");

  const SurveyedColumn* const status = likeliest_status(surveyed);
  const bool is_plain = status != nullptr && !status->is_generated;
  const std::string blank =
      sql_for_shell(fmt::format("{}{}", is_plain ? status->sql + " = " : "", edit_marker));
  const auto add_form = [&](const char* purpose, const char* option) {
    lines.push_back(fmt::format("{}: ql3 {} --table {} --running {} {} {}{}", purpose, command,
                                sql_for_shell(surveyed.sql), blank, option, blank,
                                printed_dsn_option(command)));
  };
  add_form("If workers take waiting rows from this table, reset all that they set", "--requeue");
  add_form("If it only records runs, or a broker delivers the jobs", "--fail");
  return lines;
}

std::vector<std::string> likely_job_tables(const ConnectionOptions& database,
                                           std::string_view command) {
  Connection connection(database);
  std::vector<std::string> lines;
  for (const SurveyedTable& each : read_surveyed_tables(connection, state_columns_of_application)) {
    const SurveyedColumn* const status = likeliest_status(each);
    const std::string facts =
        status == nullptr
            ? column_names_text(each)
            : status_values_text(*status,
                                 count_by_status(database, each.table, status, {}, listed_rows_max),
                                 false);
    const auto has_value = [text = input::lower_case(facts)](const char* value) {
      return text.contains(fmt::format("'{}'", value));
    };
    constexpr std::array running_values = {"running",   "processing", "in_progress", "inprogress",
                                           "executing", "doing",      "started",     "picked",
                                           "working",   "claimed",    "locked",      "taken"};
    if (!each.has_job_name && std::ranges::none_of(running_values, has_value)) continue;
    if (lines.size() == listed_tables_max) {
      lines.emplace_back("and more");
      break;
    }
    lines.push_back(fmt::format("{} ({}): ql3 {} --table {}{}", each.sql, facts, command,
                                sql_for_shell(each.sql), printed_dsn_option(command)));
  }
  return lines;
}

}  // namespace ql3::cli::presets
