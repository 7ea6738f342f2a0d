#include "cli/presets/table/request.hpp"

#include <algorithm>
#include <cctype>
#include <optional>
#include <set>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "cli/base/log.hpp"
#include "cli/presets/quoting.hpp"
#include "cli/presets/template.hpp"
#include "cli/presets/table/catalog.hpp"
#include "cli/presets/table/installed.hpp"
#include "cli/presets/table/mistakes.hpp"
#include "cli/presets/table/sql_text.hpp"
#include "cli/presets/table/survey.hpp"
#include "cli/presets/table/virtual_columns.hpp"
#include "cli/presets/unsupported.hpp"
#include "client/input/names.hpp"
#include "client/input/typed_text.hpp"
#include "client/store_error.hpp"
#include "core/names.hpp"

namespace ql3::cli::presets {

namespace {

std::string kind_from_name(const std::string& name) {
  std::string kind;
  for (const unsigned char each : input::lower_case(name)) {
    kind += each < 0x80 && std::isalnum(each) != 0 ? static_cast<char>(each) : '_';
  }
  if (!is_kind(kind)) kind = "table_" + kind;
  return kind.substr(0, table_kind_max);
}

// The names of a hand-written preset's objects would be the table's too.
bool is_reserved_kind(const std::string& kind) {
  return kind == "dispatch" || std::ranges::any_of(preset_names(), [&](const std::string& name) {
           if (!input::same_name(name, kind)) return false;
           const Preset preset = load_preset(name);
           return !preset.declared && preset.kind == kind;
         });
}

TableName declared_table(Connection& connection, const Preset& preset, const std::string& schema) {
  const std::optional<Queue> queue = choose_queue(detect_queues(connection, preset), schema);
  if (!queue || !queue->has_columns) {
    const std::string unsupported = find_unsupported_table(connection, preset.name, schema);
    if (!unsupported.empty()) throw StoreError("55000", {unsupported, "", unsupported_hint});
    throw StoreError(
        "55000",
        {fmt::format("there is no table {} with the columns of {}", preset.table, preset.releases),
         fmt::format("Required columns: {}.", fmt::join(preset.columns, ", ")),
         "Connect to the queue's database, and run the queue's migrations first. If the "
         "table has another name, add --table."});
  }
  return {queue->table_oid, queue->schema, queue->preset.table, queue->owner};
}

TableName requested_table(Connection& connection, const AttachRequest& request,
                          const std::vector<Queue>& known) {
  if (!request.table.name.empty())
    return find_table(connection, request.table.name, request.schema);
  for (const Queue& each : known) {
    if (!each.settings.table || each.settings.kind != request.kind || each.owner.empty()) continue;
    if (!request.schema.empty() && request.schema != each.schema) continue;
    return {each.table_oid, each.schema, each.preset.table, each.owner};
  }
  if (!request.preset.empty()) {
    return declared_table(connection, load_preset(request.preset), request.schema);
  }
  throw std::invalid_argument(fmt::format(
      "no attached table has the kind {}; name the table with --table, or a queue with --preset",
      request.kind));
}

// Whether the schema $1 exists, or is now named $2. That has the note of note_table_kind().
constexpr const char* schema_survives_query = R"(
SELECT EXISTS (SELECT FROM pg_catalog.pg_namespace WHERE nspname = $1::name)
       OR EXISTS (SELECT FROM pg_catalog.pg_proc AS f
                    JOIN pg_catalog.pg_namespace AS n ON n.oid = f.pronamespace
                   WHERE f.proname = 'ql3_watch_apply' AND n.nspname = $2::name
                     AND pg_catalog.strpos(pg_catalog.obj_description(f.oid, 'pg_proc'),
                                           $3::text) > 0))";

// After a tenant's schema was dropped, the next table of that name is another tenant's.
bool may_succeed(Connection& connection, const TableName& table, const Queue& lost) {
  const Parameter parameters[] = {lost.schema, table.schema, "[" + lost.settings.kind + " "};
  return connection.query(schema_survives_query, parameters, std::chrono::seconds(30))
      .boolean(0, 0);
}

// The table's installation, or one that has lost its table and belongs to this table's owner.
std::optional<Queue> installation_for(Connection& connection, const TableName& table,
                                      const std::string& kind, bool is_named,
                                      const std::vector<Queue>& known) {
  for (const Queue& each : known) {
    if (each.settings.table && each.table_oid == table.oid) return each;
  }
  for (const Queue& each : known) {
    if (each.settings.table && each.owner.empty() && each.installer == table.owner &&
        each.settings.kind == kind && (is_named || may_succeed(connection, table, each))) {
      return each;
    }
  }
  return std::nullopt;
}

std::string kind_for_new_table(const AttachRequest& request, const TableName& table,
                               const std::string& default_kind, const std::vector<Queue>& known) {
  std::set<std::string> taken;
  for (const Queue& each : known) {
    if (each.installed_revision != 0) taken.insert(each.settings.kind);
  }
  std::string kind = request.kind.empty() ? default_kind : request.kind;
  if (request.kind.empty() && (taken.contains(kind) || is_reserved_kind(kind))) {
    kind = kind_in_schema(kind, table.schema, true, taken);
  }
  const auto other = std::ranges::find_if(
      known, [&](const Queue& each) { return each.settings.table && each.settings.kind == kind; });
  if (other != known.end()) {
    throw OptionError("--kind", fmt::format("{} belongs to table {}.{}; choose another", kind,
                                            other->schema, other->preset.table));
  }
  if (!is_kind(kind) || kind.size() > table_kind_max || is_reserved_kind(kind)) {
    throw OptionError("--kind", fmt::format("a table's kind has at most {} lower-case letters, "
                                            "digits or underscores, and is not a preset's",
                                            table_kind_max));
  }
  return kind;
}

std::string without_catalog_names(std::string text) {
  constexpr std::string_view wrapper = "OPERATOR(";
  constexpr std::string_view schema = "pg_catalog.";
  for (auto at = text.find(wrapper); at != std::string::npos; at = text.find(wrapper, at)) {
    text.erase(std::min(text.find(')', at), text.size()), 1).erase(at, wrapper.size());
  }
  for (auto at = text.find(schema); at != std::string::npos; at = text.find(schema, at)) {
    text.erase(at, schema.size());
  }
  return text;
}

// Replaces the stored defaults of earlier releases. Up to 1.6.0, those had no qualified functions
// and operators. Any other text is the user's own, even if it resembles today's default.
void renew_stored_defaults(const Preset& preset, const TableName& table, TableOptions& stored) {
  const TableOptions declared = declared_options(preset, table);
  for (const auto option :
       {&TableOptions::requeue, &TableOptions::fail, &TableOptions::then, &TableOptions::type}) {
    const std::string& former =
        (preset.former.*option).empty() ? declared.*option : preset.former.*option;
    if (stored.*option == former || stored.*option == without_catalog_names(former))
      stored.*option = declared.*option;
  }
}

void choose_table_form(const AttachRequest& request, const std::string& preset,
                       TableOptions& options) {
  if (request.form == Form::trigger && !request.table.worker.value_or("").empty()) {
    throw OptionError("--trigger", "it excludes --worker");
  }
  if (request.form == Form::trigger || request.table.worker == "") {
    options.worker = options.started = "";
  }
  if (request.form == Form::column && options.worker.empty()) {
    const auto [worker, started] = preset_for_table(preset, "", "", options).column_options;
    if (worker.empty()) {
      throw OptionError("--no-trigger",
                        "ql3 knows no column of this table that a worker can put QL3_WORKER in; "
                        "name it with --worker COLUMN --started COLUMN");
    }
    options.worker = worker;
    if (options.started.empty()) options.started = started;
  }
  if (options.worker.empty() != options.started.empty()) {
    throw OptionError(options.started.empty() ? "--worker" : "--started",
                      "--worker and --started must be given together");
  }
}

void require_outcome(const TableOptions& options, const AttachRequest& request) {
  if (options.requeue.empty() && options.fail.empty()) {
    throw OptionError("--requeue", "it is required, unless --fail is given");
  }
  if (options.fail.empty() && !options.fail_when.empty()) {
    throw OptionError("--fail-when", "it needs --fail");
  }
  if (options.fail.empty() && request.on_death == "fail") {
    throw OptionError("--on-death", "fail needs --fail");
  }
  if (options.waiting.empty() != options.due.empty()) {
    throw OptionError(options.due.empty() ? "--waiting" : "--due",
                      "--waiting and --due must be given together");
  }
  if (request.trust_pooler.value_or(false)) {
    throw OptionError("--trust-pooler", "for this table, pass it to ql3 run instead");
  }
}

}  // namespace

TableOptions declared_options(const Preset& preset, const TableName& table) {
  TableOptions options = preset.declared.value_or(TableOptions());
  const std::string schema = sql_identifier(table.schema);
  for (std::string* text : {&options.requeue, &options.fail, &options.fail_when, &options.then}) {
    *text = fill_script(*text,
                        {{"table", schema + "." + sql_identifier(table.name)}, {"schema", schema}});
  }
  return options;
}

TableOptions merged_options(TableOptions options, const TableRequest& request) {
  options.running = request.running.value_or(options.running);
  options.worker = request.worker.value_or(options.worker);
  options.started = request.started.value_or(options.started);
  options.requeue = request.requeue.value_or(options.requeue);
  options.fail = request.fail.value_or(options.fail);
  options.fail_when = request.fail_when.value_or(options.fail_when);
  options.then = request.then.value_or(options.then);
  options.type = request.type.value_or(options.type);
  options.ignore_columns = request.ignore_columns.value_or(options.ignore_columns);
  options.inserter_runs = request.inserter_runs.value_or(options.inserter_runs);
  options.waiting = request.waiting.value_or(options.waiting);
  options.due = request.due.value_or(options.due);
  options.pid = request.pid.value_or(options.pid);
  options.queue = request.queue.value_or(options.queue);
  return options;
}

Queue table_to_attach(const ConnectionOptions& database, const AttachRequest& request,
                      std::string_view command, const std::vector<Queue>& known) {
  Connection connection(database);
  const TableName table = requested_table(connection, request, known);
  const Preset named = request.preset.empty() ? Preset() : load_preset(request.preset);
  const std::string default_kind = request.preset.empty() ? kind_from_name(table.name) : named.kind;

  Queue queue =
      installation_for(connection, table, request.kind.empty() ? default_kind : request.kind,
                       !request.kind.empty(), known)
          .value_or(Queue());
  const bool is_new = queue.installed_revision == 0;
  std::string preset = is_new ? custom_table_preset : queue.preset.name;
  JobTable description = queue.settings.table.value_or(JobTable());
  if (!request.preset.empty() && preset != named.name) {
    preset = named.name;
    description.options = declared_options(named, table);
  }
  renew_stored_defaults(queue.preset, table, description.options);
  if (!is_new && preset == queue.preset.name) queue.stored_options = description.options;
  if (is_new) queue.settings.kind = kind_for_new_table(request, table, default_kind, known);
  if (request.table.then.value_or(description.options.then) != description.options.then) {
    queue.new_statements.emplace_back("--then");
  }
  description.options = merged_options(description.options, request.table);
  choose_table_form(request, preset, description.options);
  queue.preset = preset_for_table(preset, queue.settings.kind, table.name, description.options);
  // Earlier releases stored no such column for a library.
  if (description.options.queue.empty() && preset != custom_table_preset && !request.table.queue) {
    description.options.queue = queue.preset.declared.value_or(TableOptions()).queue;
  }
  if (is_new || has_former_death_limit(queue))
    queue.settings.max_deaths = queue.preset.default_max_deaths;
  queue.schema = table.schema;
  queue.owner = table.owner;
  queue.table_oid = table.oid;
  queue.has_columns = true;

  if (description.options.running.empty()) {
    const std::vector<std::string> lines = survey_table(database, table, command);
    if (log::is_on_terminal()) {
      throw StoreError("22023",
                       {"--running is required", "", fmt::to_string(fmt::join(lines, "\n"))});
    }
    for (const std::string& line : lines) log::error("{}", line);
    throw OptionError("--running", "it is required. Complete one of the commands above");
  }
  reject_stray_words(description.options);
  require_outcome(description.options, request);
  describe_table(connection, table, description);
  reject_virtual_columns(connection, queue, description.options);
  queue.settings.table = std::move(description);
  return queue;
}

}  // namespace ql3::cli::presets
