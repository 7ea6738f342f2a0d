#include "cli/presets/table/waiting_rows.hpp"

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "cli/presets/quoting.hpp"
#include "cli/presets/table/trial.hpp"
#include "client/store_error.hpp"

namespace ql3::cli::presets {

namespace {

constexpr auto sampling_limit = std::chrono::seconds(30);

// For each column but the status and the key: its new value ("= ..."), or what speaks against the
// guess. Columns with the same doubt share one clause. A plain name is in lower case, without
// separators. Without a waiting row, the defaults show one. In an empty table, only a column's name
// can raise a doubt. No value of a row leaves the server.
//
// The counter, time and error of a retry are written when an attempt fails, so a requeue need not
// reset them. Some fetches write them too, so they remain a doubt if every running row has a value.
constexpr const char* comparison_expression = R"(
WITH labels (status, waiting, running) AS (SELECT {1}::text, {2}::text, {3}::text),
sample AS (
  SELECT label = running AS is_running, to_jsonb(j.*) AS job
    FROM labels, unnest(ARRAY[waiting, running]) AS label,
         LATERAL (SELECT * FROM (SELECT * FROM @table@ LIMIT 200000) AS j
                   WHERE j.{0}::text = label LIMIT 100) AS j),
totals AS (SELECT count(*) FILTER (WHERE NOT is_running) AS waiting_rows,
                  count(*) FILTER (WHERE is_running) AS running_rows,
                  NOT EXISTS (SELECT FROM @table@) AS is_empty FROM sample),
columns AS (
  SELECT attnum, attname, attnotnull, translate(lower(attname), '_ ', '') AS plain, adbin,
         atttypid::regtype AS type,
         substring(pg_get_expr(adbin, attrelid) FROM '^''?([^''(]*)(?:''::.*)?$') AS constant,
         ARRAY(SELECT job ->> attname FROM sample WHERE NOT is_running) AS in_waiting,
         ARRAY(SELECT job ->> attname FROM sample WHERE is_running) AS in_running
    FROM pg_attribute LEFT JOIN pg_attrdef ON (adrelid, adnum) = (attrelid, attnum)
   WHERE attrelid = {4} AND attnum > 0 AND NOT attisdropped AND attgenerated = ''
     AND NOT EXISTS (SELECT FROM pg_index
                      WHERE indrelid = attrelid AND indisprimary AND attnum = ANY (indkey))),
findings AS (
  SELECT attnum, quote_ident(attname) AS name, CASE
    WHEN attname = status THEN CASE
      WHEN is_empty OR waiting = '' THEN NULL
      WHEN waiting_rows + running_rows = 0 THEN 'has neither value in any sampled row'
      WHEN waiting_rows = 0 AND constant IS DISTINCT FROM waiting
        THEN 'has the waiting value in no sampled row, and not by default' END
    WHEN waiting <> '' AND strpos(array_to_string(in_waiting, ' '), waiting) > 0
         OR strpos(array_to_string(in_running, ' '), running) > 0 THEN 'repeats the status'
    WHEN plain ~ '(status|state|phase)(id|name|type)?$' THEN 'may be a second status'
    WHEN waiting = '' THEN CASE
      WHEN type = 'boolean'::regtype AND plain ~ '^(is)?(completed?|finished|done)$'
        THEN 'may have to be set too'
      WHEN type::text ~ '^timestamp' AND NOT attnotnull
           AND plain ~ '^((finished|completed|ended|stopped)at|end(time|date))$' THEN '= now()' END
    WHEN plain ~ '^(is)?(locked|reserved|claimed|picked|started|taken|running|processing)'
         OR plain ~ '^(worker|lock|lease|claim)(id|name|token|owner|until|expiresat)?$|heartbeat'
      THEN CASE WHEN attnotnull OR adbin IS NOT NULL OR w.set > 0
                THEN 'may be a lock, but a waiting row has a value in it' ELSE '= NULL' END
    WHEN plain ~ 'visib|lease|^vt$' THEN 'may hide a job until a time'
    WHEN plain ~ '^(num|n)?(attempts?|tries|retries|retrycount)$|version$'
      THEN 'may change at each attempt, and --fail-when may be needed'
    WHEN plain ~ 'error|^next(retry|attempt)(at|time)$|^retry(at|after)$'
         AND (running_rows = 0 OR r.set < running_rows) THEN NULL
    WHEN w.set = 0 AND adbin IS NULL AND NOT attnotnull THEN CASE
      WHEN r.set > 0 THEN 'is set in running rows, and in no sampled waiting row'
      WHEN running_rows = 0 AND plain !~ '^(finished|completed|failed)at$|result'
           AND (NOT is_empty
                OR plain ~ 'node|host|own|work|runner|agent|executor|server|instance'
                OR plain ~ 'assign|lock|token|pid$|by$|^start')
        THEN 'may be set when a job is taken, because no sampled row is running' END
    WHEN running_rows > 0 AND usual.value IS NOT NULL
         AND (usual.value = ANY (in_running)) IS NOT TRUE
      THEN 'differs between waiting and running rows' END AS finding,
    CASE WHEN waiting = '' THEN type = 'boolean'::regtype OR plain ~ '.(status|state|phase)$'
         WHEN plain !~ '^(num|n)?(attempts?|tries|retries|retrycount)$' THEN false
         WHEN running_rows = 0 THEN is_empty OR plain ~ 'retr'
         ELSE r.set < running_rows OR '0' = ANY (in_running) END AS is_minor
    FROM columns, labels, totals,
         LATERAL (SELECT count(v), count(DISTINCT v), min(v) FROM unnest(in_waiting) AS v)
           AS w (set, kinds, least),
         LATERAL (SELECT count(v) FROM unnest(in_running) AS v) AS r (set),
         LATERAL (SELECT CASE WHEN waiting_rows = 0 AND constant !~ '^[A-Z_]+$' THEN constant
                              WHEN w.kinds = 1 AND (waiting_rows > 2 OR w.least = constant)
                              THEN w.least END) AS usual (value)
  UNION ALL
  SELECT DISTINCT NULL::smallint, 'table ' || conrelid::regclass,
         'refers to it, and may hold state that needs --then', waiting = '' AND NOT has_same_enum
    FROM pg_constraint, labels,
         LATERAL (SELECT bool_or(a.attname ~* '(status|state|phase)$|^(lock|lease)'),
                         bool_or(typtype = 'e' AND c.attname IS NOT NULL)
                    FROM pg_attribute AS a JOIN pg_type AS t ON t.oid = atttypid
                    LEFT JOIN columns AS c ON c.attname = status AND c.type = atttypid
                   WHERE attrelid = conrelid) AS other (has_state, has_same_enum)
   WHERE confrelid = {4} AND conrelid <> confrelid AND conparentid = 0
     AND (waiting <> '' OR has_state OR has_same_enum OR conrelid::regclass::text ~* 'lock|lease')),
texts AS (
  SELECT concat(CASE WHEN count(*) > 1 THEN 'each of ' END,
                string_agg(name, ', ' ORDER BY attnum, name), ' ', finding) AS text,
         finding ~ '^=' AS is_assignment, is_minor
    FROM findings WHERE finding IS NOT NULL
   GROUP BY finding, is_minor, CASE WHEN finding ~ '^=' THEN name END
   ORDER BY min(attnum), min(name))
SELECT json_build_object(
  'assignments', ARRAY(SELECT text FROM texts WHERE is_assignment),
  'doubts', ARRAY(SELECT text FROM texts WHERE NOT is_assignment AND NOT is_minor),
  'conditions', ARRAY(SELECT text FROM texts WHERE NOT is_assignment AND is_minor),
  'has_waiting_rows', (SELECT waiting_rows > 0 FROM totals)))";

// Null if the table cannot be read.
nlohmann::json read_as_owner(const ConnectionOptions& database, const TableName& table,
                             const std::string& expression) {
  Queue queue;
  queue.schema = table.schema;
  queue.preset.table = table.name;
  queue.preset.declared.emplace();
  try {
    const bool is_superuser = Connection(database)
                                  .query(
                                      "SELECT pg_catalog.current_setting('is_superuser')::boolean"
                                      " AND session_user <> $1::name",
                                      std::vector<Parameter>{table.owner}, sampling_limit)
                                  .boolean(0, 0);
    const RunAs run_as = is_superuser ? RunAs::extension : RunAs::session;
    return nlohmann::json::parse(evaluate_as_owner(database, queue, run_as, expression), nullptr,
                                 false);
  } catch (const StoreError&) {
    return {};
  }
}

}  // namespace

std::vector<std::string> sampled_labels(const ConnectionOptions& database, const TableName& table,
                                        const std::string& column) {
  const nlohmann::json labels = read_as_owner(
      database, table,
      fmt::format("to_json(ARRAY(SELECT DISTINCT label FROM (SELECT left({}::text, 30) FROM "
                  "@table@ LIMIT 200000) AS sample (label) WHERE label IS NOT NULL LIMIT 20))",
                  sql_identifier(column)));
  return labels.is_array() ? labels.get<std::vector<std::string>>() : std::vector<std::string>();
}

Restoration compare_rows(const ConnectionOptions& database, const TableName& table,
                         const StatusLabels& status) {
  const nlohmann::json found = read_as_owner(
      database, table,
      fmt::format(comparison_expression, sql_identifier(status.column), sql_literal(status.column),
                  sql_literal(status.waiting), sql_literal(status.running), table.oid));
  if (!found.is_object()) return {{}, {"its rows cannot be read"}, {}};
  const auto list = [&](const char* key) { return found.at(key).get<std::vector<std::string>>(); };
  return {list("assignments"), list("doubts"), list("conditions"),
          found.at("has_waiting_rows").get<bool>()};
}

}  // namespace ql3::cli::presets
