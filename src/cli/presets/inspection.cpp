#include "cli/presets/inspection.hpp"

#include <string_view>

#include <fmt/format.h>

#include "cli/presets/preset_files.hpp"
#include "cli/presets/sql_files.hpp"
#include "cli/presets/template.hpp"

namespace ql3::cli::presets {

namespace {

constexpr const char* table_views =
#include "cli/presets/sql/table_views.sql.inc"
    ;

// A timestamp column is in the time zone of the application, as in the transition.
constexpr const char* due_option =
    "CASE WHEN pg_catalog.pg_typeof(@due@) OPERATOR(pg_catalog.=) 'timestamp'::regtype\n"
    "     THEN (@due@)::timestamp AT TIME ZONE (SELECT name FROM ql3_inline.zone AS zone)\n"
    "     ELSE (@due@)::timestamptz END";

// The option --waiting takes precedence over what a preset declares.
std::string views_of_table(const Queue& queue) {
  const DeclaredViews& declared = queue.preset.declared_views;
  const bool has_option = queue.settings.table && !queue.settings.table->options.waiting.empty();
  const bool is_declared = !has_option && !declared.waiting.empty();
  return fill_script(
      table_views,
      {{"is_waiting", fmt::format("({})", is_declared ? declared.waiting : "@waiting@")},
       {"due_at", is_declared ? fmt::format("({})", declared.due) : due_option},
       {"own_worker", declared.own_worker.empty()
                          ? "NULL::text, NULL::timestamptz, NULL::timestamptz"
                          : declared.own_worker},
       {"is_failed", declared.failed.empty() ? "false" : declared.failed},
       {"deletes_finished", declared.deletes_finished ? "true" : "false"}});
}

// The text stands between the quotes $inspect$, and finds its optional tables when it runs.
std::string embedded_section(const Queue& queue, const std::string& name) {
  const std::string query = inspection_section(queue, name);
  if (query.empty()) return "SELECT NULL";
  ScriptValues tables;
  for (const OptionalTable& table : optional_tables(queue, query)) {
    tables[table.placeholder] =
        fmt::format("$inspect$ || @home@.@prefix@_table_or_none('{}.{}') || $inspect$",
                    table.is_own ? "@home@" : "@schema@", table.name);
  }
  return fill_script(query, tables);
}

}  // namespace

std::string inspection_section(const Queue& queue, const std::string& name) {
  const Preset& preset = queue.preset;
  SqlFiles files;
  if (preset.declared) files.add(views_of_table(queue));
  for (const char* suffix : {"", preset.form == Form::column ? "-column" : "-trigger"}) {
    const std::string file = fmt::format(
        "inspect/{}{}.sql", preset.declared ? custom_table_preset : preset.name, suffix);
    if (has_preset_file(file)) files.add(read_preset_file(file));
  }
  if (preset.declared && preset.name != custom_table_preset) {
    const std::string file = fmt::format("inspect/{}.sql", preset.name);
    if (has_preset_file(file)) files.add(read_preset_file(file));
  }
  return files.view(name);
}

std::vector<OptionalTable> optional_tables(const Queue& queue, const std::string& query) {
  std::vector<OptionalTable> tables;
  constexpr std::string_view mark = "@optional";
  for (auto at = query.find(mark); at != std::string::npos; at = query.find(mark, at + 1)) {
    const std::string placeholder = query.substr(at + 1, query.find('@', at + 1) - at - 1);
    const std::string name = placeholder.substr(mark.size());
    if (placeholder.starts_with("optional:")) {
      tables.push_back({placeholder, name, false});
    } else if (name == "records") {
      tables.push_back({placeholder, queue.preset.records, true});
    } else {
      tables.push_back({placeholder, queue.preset.prefix() + "_" + name, true});
    }
  }
  return tables;
}

std::string install_template(const Queue& queue) {
  ScriptValues sections;
  for (const std::string name : {"waiting", "hidden_pause", "hidden_limits"}) {
    sections["inspect:" + name] = embedded_section(queue, name);
  }
  const Preset& preset = queue.preset;
  return fill_script(preset.install, sections) + (queue.settings.has_outbox ? preset.outbox : "") +
         preset.close;
}

}  // namespace ql3::cli::presets
