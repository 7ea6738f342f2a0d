#include "cli/presets/table/guess.hpp"

#include <algorithm>
#include <initializer_list>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include "cli/presets/quoting.hpp"
#include "cli/presets/table/trial.hpp"
#include "client/store_error.hpp"

namespace ql3::cli::presets {

namespace {

constexpr auto guess_limit = std::chrono::seconds(30);
constexpr std::size_t guesses_max = 10;

// Columns that could hold a job's state. A plain name is in lower case, without separators. The
// labels come from an enum, or from the constants of constraints, partial indexes and the default.
constexpr const char* state_columns_query = R"(
SET LOCAL search_path = pg_catalog, pg_temp;
SELECT c.oid, n.nspname, c.relname, pg_get_userbyid(c.relowner),
       CASE WHEN n.nspname = 'public' THEN '' ELSE quote_ident(n.nspname) || '.' END
         || quote_ident(c.relname),
       c.relname ~* 'job|task|queue|outbox|work', a.attname, quote_ident(a.attname),
       CASE WHEN t.typcategory IN ('S', 'E') AND plain ~ '(status|state|phase)$' THEN 'status'
            WHEN t.typcategory = 'B' THEN 'flag' WHEN NOT a.attnotnull THEN plain END,
       to_json(ARRAY(
         SELECT enumlabel::text FROM pg_enum WHERE enumtypid = t.oid
         UNION ALL
         SELECT (regexp_matches(source, '''([^'']+)''', 'g'))[1]
           FROM (SELECT pg_get_constraintdef(oid) FROM pg_constraint
                  WHERE conrelid = c.oid AND contype = 'c' AND a.attnum = ANY (conkey)
                 UNION ALL SELECT pg_get_expr(indpred, c.oid) FROM pg_index WHERE indrelid = c.oid
                 UNION ALL SELECT pg_get_expr(adbin, c.oid) FROM pg_attrdef
                            WHERE adrelid = c.oid AND adnum = a.attnum) AS sources (source)))
  FROM pg_class AS c JOIN pg_namespace AS n ON n.oid = c.relnamespace
  JOIN pg_attribute AS a ON a.attrelid = c.oid AND a.attnum > 0 AND NOT a.attisdropped
  JOIN pg_type AS t ON t.oid = a.atttypid,
       translate(lower(a.attname), '_ ', '') AS plain
 WHERE {} AND (plain ~ '(status|state|phase)$'
               OR plain ~ '^(is)?(running|locked|picked|processing|claimed|reserved)(at|by)?$'
               OR plain ~ '^(started|finished|completed|failed)at$')
 ORDER BY 6 DESC, n.nspname, c.relname, a.attnum)";

constexpr std::string_view application_tables = R"(
       c.relkind IN ('r', 'p') AND NOT c.relispartition AND c.relname !~ '^ql3_'
   AND n.nspname !~ '^(pg_|ql3$|ql3_|information_schema$)')";

struct StateColumn {
  std::string name;
  std::string sql;
  std::string role;  // "status", "flag", or the plain name of a column that can be NULL
  std::vector<std::string> labels;
};

struct Candidate {
  TableName table;
  std::string sql;
  bool has_job_name = false;
  std::vector<StateColumn> columns;

  const StateColumn* with_role(std::initializer_list<std::string_view> roles) const {
    for (const std::string_view role : roles) {
      const auto found = std::ranges::find(columns, role, &StateColumn::role);
      if (found != columns.end()) return &*found;
    }
    return nullptr;
  }
};

struct Guess {
  std::string running = "CONDITION";
  std::string requeue = "ASSIGNMENTS";
  bool is_complete = false;
};

std::vector<Candidate> read_candidates(Connection& connection, std::string_view condition) {
  const Result rows =
      connection.query_script(fmt::format(state_columns_query, condition), guess_limit);
  std::vector<Candidate> found;
  for (int row = 0; row < rows.rows(); ++row) {
    const auto text = [&](int column) { return std::string(rows.text(row, column)); };
    if (found.empty() || found.back().table.oid != text(0)) {
      found.push_back({{text(0), text(1), text(2), text(3)}, text(4), rows.boolean(row, 5), {}});
    }
    found.back().columns.push_back(
        {text(6), text(7), text(8),
         nlohmann::json::parse(text(9)).get<std::vector<std::string>>()});
  }
  return found;
}

// Empty if the table cannot be read.
std::vector<std::string> sampled_labels(const ConnectionOptions& database, const TableName& table,
                                        const StateColumn& column) {
  Queue queue;
  queue.schema = table.schema;
  queue.preset.table = table.name;
  queue.preset.declared.emplace();
  const std::string sample = fmt::format(
      "to_json(ARRAY(SELECT DISTINCT label FROM (SELECT left({}::text, 30) FROM @table@ LIMIT "
      "10000) AS sample (label) WHERE label IS NOT NULL LIMIT 20))",
      sql_identifier(column.name));
  try {
    Connection connection(database);
    const bool is_superuser = connection
                                  .query(
                                      "SELECT pg_catalog.current_setting('is_superuser')::boolean"
                                      " AND session_user <> $1::name",
                                      std::vector<Parameter>{table.owner}, guess_limit)
                                  .boolean(0, 0);
    const RunAs run_as = is_superuser ? RunAs::extension : RunAs::session;
    const auto labels =
        nlohmann::json::parse(evaluate_as_owner(database, queue, run_as, sample), nullptr, false);
    if (labels.is_array()) return labels.get<std::vector<std::string>>();
  } catch (const StoreError&) {
    return {};
  }
  return {};
}

// The label that is spelled like the earliest of `words`, as a literal.
std::string label_like(const std::vector<std::string>& labels,
                       std::initializer_list<std::string_view> words) {
  for (const std::string_view word : words) {
    for (const std::string& label : labels) {
      std::string plain;
      for (const unsigned char each : label) {
        if (std::isalpha(each) != 0) plain += static_cast<char>(std::tolower(each));
      }
      if (plain == word) return sql_literal(label);
    }
  }
  return {};
}

Guess guess_from_status(const StateColumn& status) {
  const std::string running =
      label_like(status.labels, {"running", "processing", "inprogress", "executing", "doing",
                                 "started", "picked", "working", "claimed", "locked", "taken"});
  const std::string queued =
      label_like(status.labels, {"queued", "pending", "ready", "waiting", "available", "todo",
                                 "enqueued", "new", "created", "scheduled"});
  return {fmt::format("{} = {}", status.sql, running.empty() ? "'RUNNING_VALUE'" : running),
          fmt::format("{} = {}", status.sql, queued.empty() ? "'QUEUED_VALUE'" : queued),
          !running.empty() && !queued.empty()};
}

Guess guess_options(const ConnectionOptions& database, const Candidate& candidate) {
  const StateColumn* const lock = candidate.with_role(
      {"lockedat", "reservedat", "claimedat", "pickedat", "lockedby", "claimedby", "startedat"});
  const StateColumn* const end = candidate.with_role({"finishedat", "completedat", "failedat"});
  Guess guess;
  if (const StateColumn* const found = candidate.with_role({"status"})) {
    StateColumn status = *found;
    if (!guess_from_status(status).is_complete) {
      const std::vector<std::string> sampled = sampled_labels(database, candidate.table, status);
      status.labels.insert(status.labels.end(), sampled.begin(), sampled.end());
    }
    guess = guess_from_status(status);
  } else if (const StateColumn* const flag = candidate.with_role({"flag"})) {
    guess = {flag->sql, flag->sql + " = false", candidate.has_job_name};
  } else if (lock != nullptr) {
    return {lock->sql + " IS NOT NULL" + (end == nullptr ? "" : " AND " + end->sql + " IS NULL"),
            lock->sql + " = NULL", candidate.has_job_name};
  }
  if (lock != nullptr) guess.requeue += fmt::format(", {} = NULL", lock->sql);
  return guess;
}

std::string shell_word(const std::string& text) {
  if (text.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789_.") == std::string::npos) {
    return text;
  }
  if (text.find_first_of("\"$`\\!") == std::string::npos) return '"' + text + '"';
  std::string word = "'";
  for (const char each : text) word += each == '\'' ? "'\\''" : std::string(1, each);
  return word + "'";
}

std::string command_with(std::string_view command, const std::string& table, const Guess& guess) {
  return fmt::format("ql3 {} --table {} --running {} --requeue {}", command, shell_word(table),
                     shell_word(guess.running), shell_word(guess.requeue));
}

}  // namespace

std::string guess_command(const ConnectionOptions& database, const TableName& table,
                          std::string_view command) {
  Connection connection(database);
  const std::vector<Candidate> found = read_candidates(connection, "c.oid = " + table.oid);
  if (found.empty()) {
    return command_with(command, double_quoted(table.schema) + "." + double_quoted(table.name), {});
  }
  return command_with(command, found.front().sql, guess_options(database, found.front()));
}

std::vector<std::string> guess_commands(const ConnectionOptions& database,
                                        std::string_view command) {
  Connection connection(database);
  std::vector<std::string> commands;
  for (const Candidate& candidate : read_candidates(connection, application_tables)) {
    const Guess guess = guess_options(database, candidate);
    if (!guess.is_complete && !candidate.has_job_name) continue;
    commands.push_back(command_with(command, candidate.sql, guess));
    if (commands.size() == guesses_max) break;
  }
  return commands;
}

}  // namespace ql3::cli::presets
