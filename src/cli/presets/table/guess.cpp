#include "cli/presets/table/guess.hpp"

#include <algorithm>
#include <initializer_list>
#include <iterator>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include "cli/base/database_in_use.hpp"
#include "cli/presets/quoting.hpp"
#include "cli/presets/table/mistakes.hpp"
#include "cli/presets/table/waiting_rows.hpp"
#include "client/input/typed_text.hpp"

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
       c.relname ~* 'job|task|queue|outbox|work|(^|_)runs?(_|$)|execution',
       a.attname, quote_ident(a.attname),
       CASE WHEN t.typcategory IN ('S', 'E', 'N') AND plain ~ '(status|state|phase)(type)?$'
              THEN 'status'
            WHEN t.typcategory = 'B' THEN 'flag' WHEN NOT a.attnotnull THEN plain END,
       to_json(ARRAY(
         SELECT enumlabel::text FROM pg_enum WHERE enumtypid = t.oid
         UNION ALL
         SELECT (regexp_matches(source, '''([^'']+)''', 'g'))[1]
           FROM (SELECT pg_get_constraintdef(oid) FROM pg_constraint
                  WHERE conrelid = c.oid AND contype = 'c' AND a.attnum = ANY (conkey)
                     OR contypid = t.oid
                 UNION ALL SELECT pg_get_expr(indpred, c.oid) FROM pg_index
                            WHERE indrelid = c.oid
                              AND strpos(pg_get_expr(indpred, c.oid), a.attname) > 0
                 UNION ALL SELECT pg_get_expr(adbin, c.oid) FROM pg_attrdef
                            WHERE adrelid = c.oid AND adnum = a.attnum) AS sources (source))),
       (SELECT substring(pg_get_expr(adbin, c.oid) FROM '^''([^'']+)''') FROM pg_attrdef
         WHERE adrelid = c.oid AND adnum = a.attnum AND a.attgenerated = ''),
       t.typcategory = 'S' AND NOT EXISTS (
         SELECT FROM pg_constraint WHERE contype IN ('c', 'f')
            AND (conrelid = c.oid AND a.attnum = ANY (conkey) OR contypid = t.oid)),
       a.attgenerated <> '', a.attgenerated = 'v'
  FROM pg_class AS c JOIN pg_namespace AS n ON n.oid = c.relnamespace
  JOIN pg_attribute AS a ON a.attrelid = c.oid AND a.attnum > 0 AND NOT a.attisdropped
  JOIN pg_type AS t ON t.oid = a.atttypid,
       translate(lower(a.attname), '_ ', '') AS plain
 WHERE {} AND (plain ~ '(status|state|phase)(type)?$'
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
  std::string initial;  // its default
  bool is_free_text = false;
  bool is_generated = false;  // nothing can assign to it
  bool is_virtual = false;    // and a trigger cannot read it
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
  std::string running{edit_marker};
  std::vector<std::string> assignments;
  std::vector<std::string> doubts;  // With any, the command is only a template.
  bool has_labels = false;          // the table has the statuses of a queue, or of a log of runs
  bool fails = false;               // the assignments are those of --fail
  bool inserter_runs = false;
  bool has_waiting_rows = false;
  std::string choice;                   // when to prefer it to the table's other guess
  std::vector<std::string> conditions;  // what the user must check, even if it is complete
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
        {text(6), text(7), text(8), nlohmann::json::parse(text(9)).get<std::vector<std::string>>(),
         text(10), rows.boolean(row, 11), rows.boolean(row, 12), rows.boolean(row, 13)});
  }
  return found;
}

// The labels that are spelled like one of `words`, in their order.
std::vector<std::string> labels_like(const std::vector<std::string>& labels,
                                     std::initializer_list<std::string_view> words) {
  std::vector<std::string> found;
  for (const std::string_view word : words) {
    for (const std::string& label : labels) {
      std::string plain = input::lower_case(label);
      std::erase_if(plain, [](unsigned char each) { return std::isalpha(each) == 0; });
      if (plain == word && std::ranges::find(found, label) == found.end()) found.push_back(label);
    }
  }
  return found;
}

// "column = 'label'" for the first label. Notes a doubt unless there is exactly one.
std::string status_clause(const StateColumn& status, const std::vector<std::string>& labels,
                          std::string_view state, Guess& guess) {
  if (labels.empty()) {
    guess.doubts.push_back(fmt::format("no known value of {} means {}", status.sql, state));
    return fmt::format("{} = {}", status.sql, edit_marker);
  }
  if (labels.size() > 1) {
    guess.doubts.push_back(fmt::format("several values of {} may mean {} ({})", status.sql, state,
                                       fmt::join(labels, ", ")));
  }
  return fmt::format("{} = {}", status.sql, sql_literal(labels.front()));
}

// The user must write what takes the place of this column.
void note_generated(const StateColumn& column, Guess& guess) {
  if (column.is_virtual) guess.running = edit_marker;
  guess.doubts.push_back(
      fmt::format("{} is {} the columns from which it is computed", column.sql,
                  column.is_virtual ? "virtual, so compare and set" : "generated, so set"));
}

// What the values of a status column mean, the likeliest first.
struct Meanings {
  std::vector<std::string> running;
  std::vector<std::string> waiting;
  std::vector<std::string> failed;
  std::vector<std::string> assumed;  // those of them that the table does not show
  std::vector<std::string> unclassified;
  bool has_rows = false;
};

// The labels that have no known meaning, each once.
std::vector<std::string> unclassified_labels(const StateColumn& status, const Meanings& values,
                                             const std::vector<std::string>& labels) {
  std::vector<std::string> seen =
      labels_like(labels, {"done", "completed", "complete", "finished", "succeeded", "success",
                           "successful", "ok", "cancelled", "canceled", "skipped", "discarded"});
  for (const auto* known : {&values.running, &values.waiting, &values.failed})
    seen.insert(seen.end(), known->begin(), known->end());
  seen.push_back(status.initial);
  std::vector<std::string> others;
  for (const std::string& label : labels) {
    if (std::ranges::count(seen, label) > 0) continue;
    seen.push_back(label);
    others.push_back(label);
  }
  return others;
}

// A job in a state that --running leaves out is never recovered, and no check can notice that.
std::string unclassified_note(const StateColumn& status, const std::vector<std::string>& labels) {
  constexpr std::size_t named_max = 12;
  std::vector<std::string> named;
  for (const std::string& label : labels) {
    if (named.size() < named_max) named.push_back(sql_literal(label));
  }
  if (labels.size() > named_max) named.push_back(fmt::format("{} more", labels.size() - named_max));
  return fmt::format(
      "{} also has values of unknown meaning ({}), so add to --running each one in which a worker "
      "holds the job",
      status.sql, fmt::join(named, ", "));
}

Meanings meanings_of(const StateColumn& status, std::vector<std::string> labels) {
  Meanings values;
  values.has_rows = !labels.empty();
  labels.insert(labels.end(), status.labels.begin(), status.labels.end());
  values.running =
      labels_like(labels, {"running", "processing", "inprogress", "executing", "doing", "started",
                           "picked", "working", "claimed", "locked", "taken"});
  values.waiting = labels_like(labels, {"queued", "pending", "ready", "waiting", "available",
                                        "todo", "enqueued", "new", "created", "scheduled"});
  values.failed =
      labels_like(labels, {"crashed", "failed", "failure", "fail", "error", "errored", "aborted"});
  values.unclassified = unclassified_labels(status, values, labels);
  if (!values.has_rows && std::ranges::count(values.waiting, status.initial) > 0)
    values.waiting = {status.initial};
  if (!status.is_free_text) return values;

  // Django and SQLAlchemy keep the choices of a text column in the application.
  const bool is_upper =
      !labels.empty() && std::ranges::none_of(labels.front(), [](unsigned char each) {
        return std::islower(each) != 0;
      });
  const auto assume = [&](std::vector<std::string>& known, const char* label) {
    if (known.empty()) known = {values.assumed.emplace_back(label)};
  };
  if (!values.has_rows) assume(values.running, is_upper ? "RUNNING" : "running");
  if (values.waiting.empty() && !values.running.empty())
    assume(values.failed, is_upper ? "FAILED" : "failed");
  return values;
}

Guess guess_transition(const ConnectionOptions& database, const TableName& table,
                       const StateColumn& status, const Meanings& values, bool fails) {
  Guess guess;
  guess.fails = fails;
  guess.running = status_clause(status, values.running, "running", guess);
  std::vector<std::string> targets = fails ? values.failed : values.waiting;
  if (fails && targets.size() > 1) targets.resize(1);
  if (status.is_generated) {
    note_generated(status, guess);
  } else {
    guess.assignments = {status_clause(status, targets, fails ? "failed" : "waiting", guess)};
  }
  if (!values.unclassified.empty())
    guess.conditions.push_back(unclassified_note(status, values.unclassified));
  if (values.running.empty() || targets.empty()) return guess;

  guess.has_labels = std::ranges::count(values.assumed, values.running.front()) == 0;
  std::vector<std::string> assumed = values.assumed;
  std::erase_if(assumed, [&](const std::string& each) {
    return each != values.running.front() && each != targets.front();
  });
  if (!assumed.empty()) {
    guess.conditions.push_back(
        fmt::format("check that the application uses '{}', which the table does not show",
                    fmt::join(assumed, "' and '")));
  }
  const Restoration found = compare_rows(
      database, table, {status.name, fails ? "" : targets.front(), values.running.front()});
  std::ranges::copy(found.assignments, std::back_inserter(guess.assignments));
  std::ranges::copy(found.doubts, std::back_inserter(guess.doubts));
  std::ranges::copy(found.conditions, std::back_inserter(guess.conditions));
  guess.has_waiting_rows = found.has_waiting_rows;
  return guess;
}

// The likelier guess comes first.
std::vector<Guess> guess_from_status(const ConnectionOptions& database, const TableName& table,
                                     const StateColumn& status) {
  Meanings values = meanings_of(status, sampled_labels(database, table, status.name));
  if (std::ranges::count(values.running, status.initial) > 0) {
    Guess log = guess_transition(database, table, status, values, true);
    log.inserter_runs = log.has_labels = true;
    log.conditions.emplace_back(
        "keep --inserter-runs only if the process that inserts a row also executes it");
    return {log};
  }
  const bool knows_waiting = !values.waiting.empty();
  if (!knows_waiting && !status.initial.empty() && !values.running.empty())
    values.waiting = {status.initial};
  Guess requeue = guess_transition(database, table, status, values, false);
  if (!values.has_rows && !values.waiting.empty()) {
    requeue.conditions.emplace_back(
        "there are no rows to compare, so check that a worker takes the row that --requeue leaves");
  }

  // Nothing in the table shows whether workers read it.
  Guess failure = guess_transition(database, table, status, values, true);
  requeue.choice = "If workers take waiting rows from this table, requeue a dead worker's job";
  failure.choice =
      "If jobs reach workers in another way than this table, as through Redis, fail a dead "
      "worker's job";
  if (!knows_waiting) failure.conditions.emplace_back("no known value means waiting");
  if (!status.initial.empty()) return {requeue, failure};
  failure.conditions.emplace_back("add --inserter-runs if a worker inserts its own row as running");
  if (requeue.doubts.empty() || requeue.has_waiting_rows || values.failed.empty() ||
      values.running.empty())
    return {requeue, failure};
  return {failure, requeue};
}

// A finished job may keep its lock, and would then be requeued. So this guess is never complete.
Guess guess_from_locks(const Candidate& candidate) {
  Guess guess;
  guess.doubts = {"no status column shows which rows are waiting, running or finished"};
  const StateColumn* const end = candidate.with_role({"finishedat", "completedat", "failedat"});
  const auto add = [&](const StateColumn& column, const std::string& running, const char* value) {
    if (guess.running == edit_marker && !column.is_virtual) guess.running = running;
    if (!column.is_generated) guess.assignments.push_back(column.sql + " = " + value);
  };
  if (const StateColumn* const flag = candidate.with_role({"flag"})) add(*flag, flag->sql, "false");
  for (const std::string_view role : {"lockedat", "reservedat", "claimedat", "pickedat", "lockedby",
                                      "reservedby", "claimedby", "pickedby", "startedat"}) {
    const StateColumn* const lock = candidate.with_role({role});
    if (lock == nullptr) continue;
    add(*lock, lock->sql + " IS NOT NULL" + (end == nullptr ? "" : " AND " + end->sql + " IS NULL"),
        "NULL");
  }
  return guess;
}

std::vector<Guess> guess_options(const ConnectionOptions& database, const Candidate& candidate) {
  std::vector<Guess> first;
  for (const StateColumn& column : candidate.columns) {
    if (column.role != "status") continue;
    std::vector<Guess> guesses = guess_from_status(database, candidate.table, column);
    if (guesses.front().has_labels) return guesses;
    if (first.empty()) first = std::move(guesses);
  }
  return first.empty() ? std::vector{guess_from_locks(candidate)} : first;
}

std::string command_with(std::string_view command, const std::string& table, Guess guess) {
  const bool is_template = !guess.doubts.empty();
  if (is_template) guess.assignments.emplace_back(edit_marker);
  std::vector<std::string> notes = guess.doubts;
  notes.insert(notes.end(), guess.conditions.begin(), guess.conditions.end());
  std::vector<std::string> sentences;
  if (!guess.choice.empty()) sentences.push_back(guess.choice);
  if (!notes.empty()) {
    sentences.push_back(
        fmt::format("{} {}, {}", sentences.empty() ? "in" : "In", table, fmt::join(notes, "; ")));
  }
  if (is_template) sentences.emplace_back("Edit this template");
  const std::string evidence =
      sentences.empty() ? "" : fmt::format("{}: ", fmt::join(sentences, ". "));
  return fmt::format("{}ql3 {} --table {} --running {} {} {}{}{}", evidence, command,
                     sql_for_shell(table), sql_for_shell(guess.running),
                     guess.fails ? "--fail" : "--requeue",
                     sql_for_shell(fmt::format("{}", fmt::join(guess.assignments, ", "))),
                     guess.inserter_runs ? " --inserter-runs" : "", printed_dsn_option(command));
}

}  // namespace

std::vector<std::string> guesses_for_table(const ConnectionOptions& database,
                                           const TableName& table, std::string_view command) {
  Connection connection(database);
  const std::vector<Candidate> found = read_candidates(connection, "c.oid = " + table.oid);
  if (found.empty()) {
    return {command_with(command, double_quoted(table.schema) + "." + double_quoted(table.name),
                         guess_from_locks({}))};
  }
  std::vector<std::string> lines;
  for (const Guess& guess : guess_options(database, found.front())) {
    lines.push_back(command_with(command, found.front().sql, guess));
  }
  return lines;
}

std::vector<std::string> guess_commands(const ConnectionOptions& database,
                                        std::string_view command) {
  Connection connection(database);
  std::vector<std::string> commands;
  std::size_t tables = 0;
  for (const Candidate& candidate : read_candidates(connection, application_tables)) {
    const std::vector<Guess> guesses = guess_options(database, candidate);
    if (!guesses.front().has_labels && !candidate.has_job_name) continue;
    for (const Guess& guess : guesses)
      commands.push_back(command_with(command, candidate.sql, guess));
    if (++tables == guesses_max) break;
  }
  return commands;
}

}  // namespace ql3::cli::presets
