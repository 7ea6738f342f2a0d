#include "cli/presets/table/installed.hpp"

#include <algorithm>
#include <iterator>
#include <optional>
#include <set>
#include <stdexcept>

#include <nlohmann/json.hpp>

#include "cli/presets/statements.hpp"
#include "cli/presets/table/placeholders.hpp"
#include "core/names.hpp"

namespace ql3::cli::presets {

NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(TableOptions, running, requeue, fail, fail_when, then, type,
                                   ignore_columns, inserter_runs)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(TableColumn, name, type_schema, type, operator_schema)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(JobTable, options, key, columns, search_path)

namespace {

constexpr auto installed_tables_limit = std::chrono::seconds(30);

// Each queue has some 200 functions, on which a regular expression would be far slower.
constexpr const char* table_comments_query = R"(
SET LOCAL search_path = pg_catalog, pg_temp;
SELECT n.nspname, f.proname, pg_get_userbyid(f.proowner), d.description
  FROM pg_proc AS f JOIN pg_namespace AS n ON n.oid = f.pronamespace
  JOIN pg_description AS d ON d.objoid = f.oid AND d.classoid = f.tableoid
 WHERE (f.proname LIKE 'ql3%requeue' OR f.proname LIKE 'ql3%taken') AND n.nspname !~ '^pg_'
   AND strpos(d.description, '"job_table"') > 0
 ORDER BY 1, 2)";

// The table in the recorded place, or else the one that has moved with the trigger. Any role can
// write a comment, and a repair runs the SQL in it as the table's owner. So the table must belong
// to the comment's author, or have a trigger of that role.
constexpr const char* vouching_tables_query = R"(
WITH triggers AS MATERIALIZED (
  SELECT g.tgrelid, home.nspname, f.proname, pg_catalog.pg_get_userbyid(f.proowner) AS owner
    FROM pg_catalog.pg_trigger AS g JOIN pg_catalog.pg_proc AS f ON f.oid = g.tgfoid
    JOIN pg_catalog.pg_namespace AS home ON home.oid = f.pronamespace
   WHERE g.tgname = 'ql3_taken' AND g.tgparentid = 0::oid)
SELECT DISTINCT ON (nth) nth - 1, t.oid, n.nspname, t.relname,
       pg_catalog.pg_get_userbyid(t.relowner), t.oid = ANY (has.trigger)
  FROM ROWS FROM (pg_catalog.unnest($1::name[]), pg_catalog.unnest($2::name[]),
                  pg_catalog.unnest($3::name[]), pg_catalog.unnest($4::name[]),
                  pg_catalog.unnest($5::name[]))
       WITH ORDINALITY AS wanted (schema, name, installer, home, function, nth)
 CROSS JOIN LATERAL (
         SELECT ARRAY(SELECT tgrelid FROM triggers
                       WHERE (nspname, proname, owner) = (home, function, installer)),
                (SELECT oid FROM pg_catalog.pg_class
                  WHERE relname = name AND relnamespace = (SELECT oid FROM pg_catalog.pg_namespace
                                                            WHERE nspname = schema))
         OFFSET 0) AS has (trigger, place)
  JOIN pg_catalog.pg_class AS t ON t.oid = ANY (pg_catalog.array_append(has.trigger, has.place))
  JOIN pg_catalog.pg_namespace AS n ON n.oid = t.relnamespace
 WHERE t.relkind IN ('r', 'p')
   AND (t.oid = ANY (has.trigger) OR pg_catalog.pg_get_userbyid(t.relowner) = installer)
 ORDER BY nth, (t.oid = has.place) IS TRUE DESC)";

// Null if the comment is not one that this function's attach could have written.
std::optional<Queue> read_table_comment(std::string_view comment, std::string_view function) {
  try {
    const auto stored = nlohmann::json::parse(comment);
    Queue queue;
    queue.settings = settings_from_json(stored);
    const std::string& kind = queue.settings.kind;
    const std::string prefix = "ql3_" + kind;
    if (!queue.settings.table || queue.settings.table->key.empty() || !is_kind(kind) ||
        (function != prefix + "_requeue" && function != prefix + "_taken")) {
      return std::nullopt;
    }
    table_placeholders(*queue.settings.table, "", "");
    statement_placeholders(queue, "", "");
    queue.preset =
        preset_for_table(stored.at("preset").get<std::string>(), kind,
                         stored.at("table").get<std::string>(), queue.settings.table->options);
    stored.at("revision").get_to(queue.installed_revision);
    stored.at("schema").get_to(queue.schema);
    queue.comment = comment;
    queue.attached_schema = queue.schema;
    queue.attached_table = queue.preset.table;
    queue.former_schemas = {queue.schema};
    return queue;
  } catch (const nlohmann::json::exception&) {
    return std::nullopt;
  } catch (const std::invalid_argument&) {
    return std::nullopt;
  }
}

void find_attached_tables(Connection& connection, std::vector<Queue>& queues) {
  if (queues.empty()) return;
  const auto each = [&](const auto& field) {
    std::vector<std::string> values;
    std::ranges::transform(queues, std::back_inserter(values), field);
    return array_parameter(values);
  };
  const Parameter parameters[] = {
      each(&Queue::schema), each(&Queue::attached_table), each(&Queue::installer),
      each(&Queue::installed_home),
      each([](const Queue& queue) { return queue.preset.prefix() + "_taken"; })};
  const Result tables = connection.query(vouching_tables_query, parameters, installed_tables_limit);
  std::set<std::string_view> with_own_trigger;
  for (int row = 0; row < tables.rows(); ++row) {
    if (tables.boolean(row, 5)) with_own_trigger.insert(tables.text(row, 1));
  }
  for (int row = 0; row < tables.rows(); ++row) {
    // A renamed tenant can have the name of a dropped one.
    if (!tables.boolean(row, 5) && with_own_trigger.contains(tables.text(row, 1))) continue;
    Queue& queue = queues.at(static_cast<std::size_t>(tables.integer(row, 0)));
    queue.table_oid = tables.text(row, 1);
    queue.schema = tables.text(row, 2);
    queue.preset.table = tables.text(row, 3);
    queue.owner = tables.text(row, 4);
    queue.trusts_installer = tables.boolean(row, 5);
    queue.has_columns = true;
  }
}

}  // namespace

nlohmann::json table_as_json(const JobTable& table) {
  nlohmann::json stored = table;
  if (!table.options.worker.empty()) {
    stored["options"]["worker"] = table.options.worker;
    stored["options"]["started"] = table.options.started;
  }
  // Comments of earlier releases lack these two.
  if (!table.options.waiting.empty()) {
    stored["options"]["waiting"] = table.options.waiting;
    stored["options"]["due"] = table.options.due;
  }
  if (!table.options.pid.empty()) stored["options"]["pid"] = table.options.pid;
  if (!table.options.queue.empty()) stored["options"]["queue"] = table.options.queue;
  return stored;
}

Settings settings_from_json(const nlohmann::json& stored) {
  Settings settings;
  stored.at("kind").get_to(settings.kind);
  if (!stored.at("max_deaths").is_null()) settings.max_deaths = stored["max_deaths"].get<int>();
  settings.fail_on_death = stored.at("on_death") == "fail";
  stored.at("trust_pooler").get_to(settings.trust_pooler);
  settings.has_fence = !stored.value("no_fence", false);
  settings.own_schema = stored.value("own_schema", false);
  settings.max_runtime = Milliseconds(stored.value("max_runtime_ms", Milliseconds::rep{0}));
  settings.restart_stalled = Milliseconds(stored.value("restart_stalled_ms", Milliseconds::rep{0}));
  settings.last_attempt_delay =
      Milliseconds(stored.value("last_attempt_delay_ms", default_last_attempt_delay.count()));
  settings.then = stored.value("then", "");
  settings.then_failed = stored.value("then_failed", "");
  settings.has_outbox = stored.value("outbox", false);
  if (stored.contains("spare_deploys"))
    settings.spare_deploys = stored["spare_deploys"].get<bool>();
  if (stored.contains("result_wait_ms")) {
    settings.result_wait = Milliseconds(stored["result_wait_ms"].get<Milliseconds::rep>());
  }
  if (stored.contains("job_table")) {
    TableOptions& options = settings.table.emplace(stored["job_table"].get<JobTable>()).options;
    options.worker = stored["job_table"]["options"].value("worker", "");
    options.started = stored["job_table"]["options"].value("started", "");
    options.waiting = stored["job_table"]["options"].value("waiting", "");
    options.due = stored["job_table"]["options"].value("due", "");
    options.pid = stored["job_table"]["options"].value("pid", "");
    options.queue = stored["job_table"]["options"].value("queue", "");
  }
  return settings;
}

std::vector<Queue> attached_tables(Connection& connection) {
  const Result rows = connection.query_script(table_comments_query, installed_tables_limit);
  std::vector<Queue> found;
  for (int row = 0; row < rows.rows(); ++row) {
    std::optional<Queue> queue = read_table_comment(rows.text(row, 3), rows.text(row, 1));
    if (!queue) continue;
    queue->installed_home = rows.text(row, 0);
    queue->installer = rows.text(row, 2);
    const bool is_second_copy = std::ranges::any_of(found, [&](const Queue& each) {
      return each.settings.kind == queue->settings.kind &&
             each.installed_home == queue->installed_home && each.installer == queue->installer;
    });
    if (!is_second_copy) found.push_back(std::move(*queue));
  }
  find_attached_tables(connection, found);
  return found;
}

}  // namespace ql3::cli::presets
