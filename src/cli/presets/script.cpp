#include "cli/presets/script.hpp"

#include <algorithm>
#include <functional>
#include <iterator>
#include <set>
#include <sstream>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "cli/presets/inspection.hpp"
#include "cli/presets/quoting.hpp"
#include "cli/presets/statements.hpp"
#include "cli/presets/table/placeholders.hpp"
#include "cli/presets/template.hpp"
#include "cli/base/remedy.hpp"

namespace ql3::cli::presets {

namespace {

constexpr std::string_view script_start = R"(BEGIN ISOLATION LEVEL READ COMMITTED;
SET LOCAL search_path = pg_catalog, pg_temp;
SET LOCAL client_min_messages = warning;
-- With Citus, ql3's objects exist only on the coordinator.
SET LOCAL citus.enable_ddl_propagation = off;
SET LOCAL citus.use_citus_managed_tables = off;
SET LOCAL citus.enable_schema_based_sharding = off;
)";

constexpr std::string_view maintenance_lock = R"(
-- This lock blocks no reads or writes. The wait is long enough to make autovacuum yield.
SET LOCAL lock_timeout = '3s';
LOCK TABLE @table@ IN SHARE UPDATE EXCLUSIVE MODE;
)";

constexpr std::string_view short_timeouts = R"(
-- The next statement blocks writes, so it gives up quickly. Repeat the transaction if it does.
SET LOCAL lock_timeout = '200ms';
SET LOCAL statement_timeout = '{}ms';
)";

// Replacing ql3's objects would hold up the triggers that use them, and lose their records.
constexpr std::string_view limit_if_in_use = R"(
-- Writes are blocked for at most {0} ms. A first attach blocks them only to create the triggers.
-- Repeat the transaction if it times out.
SET LOCAL lock_timeout = '200ms';
DO $$ BEGIN
  PERFORM set_config('ql3_preset.locked_at', '', true);
  IF EXISTS (SELECT FROM pg_trigger
              WHERE tgrelid = '@table@'::regclass AND starts_with(tgname, 'ql3_'))
     OR EXISTS (SELECT FROM pg_class JOIN pg_namespace AS n ON n.oid = relnamespace
                 WHERE relname = '@prefix@_incarnations' AND nspname = ANY (@places@))
     OR @installed_revision@ > 0 THEN
    PERFORM set_config('statement_timeout', '{0}', true),
            set_config('ql3_preset.locked_at', extract(epoch FROM clock_timestamp())::text, true);
  END IF;
END $$;
)";

// DROP TRIGGER needs the strongest lock. If the setup held a weaker one while it waited for that,
// a worker that has read the table and then writes it would get a deadlock at once.
constexpr std::string_view lock_if_in_use = R"(DO $$ BEGIN
  IF EXISTS (SELECT FROM pg_trigger
              WHERE tgrelid = '@table@'::regclass AND starts_with(tgname, 'ql3_')) THEN
    LOCK TABLE @table@ IN ACCESS EXCLUSIVE MODE;
  ELSIF current_setting('ql3_preset.locked_at') <> '' THEN
    LOCK TABLE @table@ IN SHARE ROW EXCLUSIVE MODE;
  END IF;
END $$;

)";

constexpr std::string_view remaining_limit = R"(
DO $$
DECLARE
  used constant float8 := extract(epoch FROM clock_timestamp())
                          - nullif(current_setting('ql3_preset.locked_at'), '')::float8;
BEGIN
  PERFORM set_config('statement_timeout',
                     greatest(1, {} - coalesce(used, 0) * 1000)::integer::text, true);
END $$;
)";

constexpr std::string_view set_owner_role = R"(DO $$ BEGIN
  PERFORM set_config('role', pg_get_userbyid(relowner), true)
     FROM pg_class AS c JOIN pg_namespace AS n ON n.oid = c.relnamespace
    WHERE nspname = @schema_name@ AND relname = '@table_name@'
      AND pg_get_userbyid(relowner) <> current_user;
END $$;
)";

// The default schema and ql3's own are known not to be keywords, and stay unquoted.
bool needs_no_quotes(const Queue& queue, const std::string& schema) {
  return schema == queue.preset.default_schema || schema == own_schema_of(queue.settings.kind);
}

std::string schema_in_sql(const Queue& queue, const std::string& schema) {
  return needs_no_quotes(queue, schema) ? schema : sql_identifier(schema);
}

// The start of a string literal, which the template continues and closes.
std::string open_literal(const std::string& text) {
  std::string start = sql_literal(text);
  start.pop_back();
  return start;
}

std::string schema_in_literal(const Queue& queue, const std::string& schema,
                              const std::string& rest = {}) {
  return open_literal((needs_no_quotes(queue, schema) ? schema : double_quoted(schema)) + rest);
}

// Spelled with its dot, so that replacing "public." adapts a printed script to another schema.
std::string schema_as_name(const Queue& queue, const std::string& schema) {
  if (schema != queue.preset.default_schema || queue.preset.declared) {
    return sql_literal(schema) + "::name";
  }
  return fmt::format("(parse_ident('{}.{}'))[1]::name", schema, queue.preset.table);
}

std::string name_array(const std::vector<std::string>& names) {
  return fmt::format("'{{{}}}'::name[]", fmt::join(names, ", "));
}

std::string interval_or_null(Milliseconds length) {
  if (length.count() == 0) return "NULL::pg_catalog.interval";
  return fmt::format("interval '{} ms'", length.count());
}

// What to do where a trigger cannot work.
std::string column_remedy(const Preset& preset) {
  if (preset.has_column_form)
    return "Put QL3_WORKER in the name of each worker, and add --no-trigger.";
  return fmt::format(
      "Have each worker write QL3_WORKER into a column, and {}--worker COLUMN --started COLUMN.",
      preset.declared ? "add " : "pass --table and ");
}

ScriptValues placeholders_of(const Queue& queue) {
  const Preset& preset = queue.preset;
  const Settings& settings = queue.settings;
  const std::string schema = schema_in_sql(queue, queue.schema);
  const std::string home = schema_in_sql(queue, queue.home());
  const std::string schema_literal = schema_in_literal(queue, queue.schema);
  const std::string home_literal = schema_in_literal(queue, queue.home());
  const std::string table =
      schema + "." + (preset.declared ? sql_identifier(preset.table) : preset.table);
  const std::string table_literal = schema_in_literal(
      queue, queue.schema, "." + (preset.declared ? double_quoted(preset.table) : preset.table));
  std::string max_deaths = settings.max_deaths ? std::to_string(*settings.max_deaths) : "NULL";
  if (settings.fail_on_death) max_deaths = "1";
  // Sessions outlive an attach, and must not reuse what they cached under other settings.
  const std::size_t cache = std::hash<std::string>()(queue.schema + installation_comment(queue));

  std::vector<std::string> objects = preset.objects;
  std::vector<std::string> retired = preset.retired;
  std::ranges::copy(preset.outbox_objects,
                    std::back_inserter(settings.has_outbox ? objects : retired));
  std::vector<std::string> all_names = objects;
  all_names.insert(all_names.end(), retired.begin(), retired.end());
  all_names.insert(all_names.end(), {preset.view, preset.transition, preset.index_name});
  std::erase(all_names, "");
  std::set<std::string> places = {schema_as_name(queue, queue.schema),
                                  schema_as_name(queue, own_schema_of(settings.kind))};
  for (const std::string& each : queue.former_schemas) places.insert(schema_as_name(queue, each));
  if (!queue.installed_home.empty()) places.insert(schema_as_name(queue, queue.installed_home));

  ScriptValues values = {
      {"schema", schema},
      {"'schema", schema_literal},
      {"schema_name", schema_as_name(queue, queue.schema)},
      {"home", home},
      {"'home", home_literal},
      {"home_name", schema_as_name(queue, queue.home())},
      {"own_schema", schema_as_name(queue, own_schema_of(settings.kind))},
      {"places", fmt::format("ARRAY[{}]", fmt::join(places, ", "))},
      {"prefix", preset.prefix()},
      {"table", table},
      {"'table", table_literal},
      {"'table_name", open_literal(preset.table)},
      {"source", home + "." + preset.source_name()},
      {"'source", home_literal + "." + preset.source_name()},
      {"transition", home + "." + preset.requeue_name()},
      {"'transition", home_literal + "." + preset.requeue_name()},
      {"view_name", preset.view},
      {"transition_name", preset.transition},
      {"index_name", preset.index_name.empty() ? preset.prefix() : preset.index_name},
      {"records", preset.records},
      {"home_names", name_array(objects)},
      {"retired_names", name_array(retired)},
      {"all_names", name_array(all_names)},
      {"former_owner", sql_literal(queue.trusts_installer ? queue.installer : "") + "::name"},
      {"installed_revision", std::to_string(queue.installed_revision)},
      {"home_changes", queue.installed_home != queue.home() ? "true" : "false"},
      {"settings", sql_literal(installation_comment(queue))},
      {"repair", stored_setup_command(settings.kind)},
      {"column_remedy", column_remedy(preset)},
      {"releases", preset.releases},
      {"columns", fmt::format("{}", fmt::join(preset.columns, ", "))},
      {"max_deaths", max_deaths},
      {"has_fence", settings.has_fence && queue.preset.form == Form::trigger ? "true" : "false"},
      {"stall_limit", interval_or_null(settings.restart_stalled)},
      {"result_wait", interval_or_null(result_wait_of(queue))},
      {"cache", fmt::format("ql3_preset.worker_{:x}", cache)}};
  if (settings.table) {
    values.merge(table_placeholders(*settings.table, table, home + "." + preset.prefix()));
    values["has_own_requeue"] = fmt::to_string(settings.table->options.requeue !=
                                               preset.declared.value_or(TableOptions()).requeue);
  } else if (preset.declared) {
    values.merge(declared_placeholders(*preset.declared));
  }
  values.merge(statement_placeholders(queue, table, home + "." + preset.prefix()));
  values.try_emplace("search_path", "pg_catalog, pg_temp");
  values.try_emplace("waiting_path", "'pg_catalog, pg_temp'");
  values.try_emplace("has_own_requeue", "false");
  values.try_emplace("queue_origin", "NULL::text");
  return values;
}

// One statement, so that statement_timeout limits all of it.
std::string as_one_statement(std::string_view body) {
  return fmt::format("DO $run$ BEGIN EXECUTE $preset$\n{}$preset$; END $run$;\n", body);
}

std::string as_table_owner(RunAs run_as, std::string_view body) {
  if (run_as == RunAs::session) return std::string(set_owner_role) + as_one_statement(body);
  return fmt::format("SELECT ql3.ql3_run_as_owner('@table@', $preset$\n{}$preset$);\n", body);
}

std::string fingerprint_query(const Queue& queue) {
  const std::size_t templates = std::hash<std::string>()(
      install_template(queue) + queue.preset.triggers + common_template("prepare"));
  return fill_script(common_template("fingerprint"), {{"templates", std::to_string(templates)}});
}

}  // namespace

std::string render(const Queue& queue, std::string_view text) {
  return fill_script(text, placeholders_of(queue));
}

std::string worker_command(std::span<const Queue> queues) {
  std::set<std::string> options;
  for (const Queue& queue : queues) {
    if (!queue.preset.tag_url.empty()) options.insert(" --tag-url " + queue.preset.tag_url);
  }
  return fmt::format("Start each worker with: ql3 run --presume-dead 60s{} -- COMMAND\n",
                     fmt::join(options, ""));
}

std::string application_notes(const Queue& queue, bool with_probes) {
  const Preset& preset = queue.preset;
  std::istringstream lines(render(queue, (with_probes ? preset.probe_notes : "") + preset.notes));
  std::string notes;
  for (std::string line; std::getline(lines, line);) {
    if (line.starts_with("-- ")) notes += line.substr(3) + "\n";
  }
  return notes;
}

std::string check_script(const Queue& queue, RunAs run_as, bool adds_tables) {
  std::string body = queue.preset.check;
  body += fill_script(common_template("leaving-tables"),
                      {{"adds_tables", adds_tables ? "true" : "false"}});
  body += common_template("replicated-moves") + common_template("subscriptions");
  if (adds_tables && !queue.allow_published) body += common_template("publications");
  return render(queue, fmt::format("{}SET LOCAL lock_timeout = '3s';\n{}COMMIT;\n", script_start,
                                   as_table_owner(run_as, body)));
}

std::string damage_script(const Queue& queue) {
  return render(queue,
                "SET LOCAL search_path = pg_catalog, pg_temp; SET LOCAL jit = off;\n"
                "SELECT coalesce(left(fault, 130), '') FROM (" +
                    queue.preset.damage + ") AS damage");
}

std::string install_script(const Queue& queue, RunAs run_as, Milliseconds lock_limit) {
  const Preset& preset = queue.preset;
  // Without a trigger, no writer of the job table uses ql3's objects.
  const bool has_trigger = preset.form == Form::trigger;
  const std::string first = has_trigger ? std::string(lock_if_in_use) : "";
  std::string locked = "LOCK TABLE @table@ IN SHARE ROW EXCLUSIVE MODE;\n" + preset.triggers;
  if (!preset.index_name.empty()) {
    locked += fmt::format(
        "\n-- Finds the index that was built concurrently, or adopts those of the partitions.\n"
        "CREATE INDEX IF NOT EXISTS {} ON @table@\n  {};\n",
        preset.index_name, preset.index_definition);
  }
  const std::string last =
      fmt::format(remaining_limit, lock_limit.count()) + as_table_owner(run_as, locked);
  return render(
      queue,
      fmt::format("{}{}{}{}{}{}{}COMMIT;\n", script_start, maintenance_lock,
                  fmt::format(limit_if_in_use, lock_limit.count()), common_template("prepare"),
                  as_table_owner(run_as, first + install_template(queue)), has_trigger ? last : "",
                  queue.settings.own_schema ? "" : common_template("drop-schema")));
}

std::string is_current_script(const Queue& queue) {
  return render(queue, fmt::format("SET LOCAL search_path = pg_catalog, pg_temp;\n"
                                   "SELECT (state.now = obj_description(state.keeper, 'pg_proc'))"
                                   " IS TRUE FROM (\n{}) AS state",
                                   fingerprint_query(queue)));
}

std::string seal_script(const Queue& queue, RunAs run_as) {
  const std::string body = fmt::format(
      "DO $$ DECLARE state record; BEGIN\n  FOR state IN\n{}  LOOP\n"
      "    EXECUTE format('COMMENT ON FUNCTION %s IS %L', state.keeper::regprocedure, state.now);\n"
      "  END LOOP;\nEND $$;\n",
      fingerprint_query(queue));
  return render(queue, fmt::format("{}{}{}COMMIT;\n", script_start, maintenance_lock,
                                   as_table_owner(run_as, body)));
}

std::string finish_script(const Queue& queue, RunAs run_as) {
  return render(queue, fmt::format("{}SET LOCAL lock_timeout = '200ms';\n"
                                   "SET LOCAL statement_timeout = 0;\n{}COMMIT;\n",
                                   script_start, as_table_owner(run_as, queue.preset.finish)));
}

std::string trial_script(const Queue& queue, RunAs run_as, std::string_view body) {
  return render(queue, fmt::format("{}SET LOCAL lock_timeout = '10s';\n"
                                   "SET LOCAL statement_timeout = '30s';\n{}ROLLBACK;\n",
                                   script_start, as_table_owner(run_as, body)));
}

std::string change_script(const Queue& queue, std::string_view body) {
  return render(queue, fmt::format("{}{}{}COMMIT;\n", script_start, flush_commit,
                                   as_table_owner(RunAs::extension, body)));
}

std::string remove_script(Queue queue, Milliseconds lock_limit, std::string_view first) {
  // Dropping runs no code of the objects' owner, so it needs neither trust nor a change of role.
  queue.trusts_installer = true;
  const std::string body = queue.preset.remove + common_template("drop-schema");
  return fmt::format("{}{}{}{}{}COMMIT;\n", script_start,
                     queue.owner.empty() ? "" : render(queue, maintenance_lock), first,
                     fmt::format(short_timeouts, lock_limit.count()),
                     render(queue, as_one_statement(body)));
}

}  // namespace ql3::cli::presets
