#include "cli/setup/no_queue.hpp"

#include <set>

#include <fmt/ranges.h>

#include "cli/base/database_name.hpp"
#include "cli/base/log.hpp"
#include "cli/presets/registration.hpp"
#include "cli/presets/table/catalog.hpp"
#include "cli/presets/table/survey.hpp"
#include "cli/presets/unsupported.hpp"
#include "cli/base/remedy.hpp"
#include "client/store_error.hpp"

namespace ql3::cli::watch {

namespace {

// A detach deletes a queue's history and ends its recovery, so it is no remedy for a wrong login.
std::string refusal_hint(const SetupRequest& request, const Refusal& refusal,
                         bool has_other_queues) {
  if (!refusal.needed_role.empty()) {
    return fmt::format(R"(Repeat the command with a URL of role "{}".{})", refusal.needed_role,
                       has_other_queues ? " If the queues have different owners, run it once as "
                                          "each, and select that role's queues with --kind."
                                        : "");
  }
  if (!request.kinds.empty()) return {};
  return "Detach that queue if it is gone, or leave it out by naming the others with --kind.";
}

}  // namespace

std::string kinds_hint(Connection& queue) {
  std::set<std::string> kinds;
  for (const SourceName& each : registered_sources(queue)) kinds.insert(each.kind);
  for (const presets::Queue& each : presets::detect_queues(queue)) {
    if (each.installed_revision != 0) kinds.insert(each.settings.kind);
  }
  return kinds.empty() ? "" : fmt::format("These kinds are set up: {}.", fmt::join(kinds, ", "));
}

void throw_no_queue(Connection& queue, const SetupRequest& request, const Refusal& refusal,
                    bool has_other_queues) {
  const std::string place = describe_database(queue);
  if (!refusal.text.empty() && request.is_standalone) {
    throw StoreError("55000", {"cannot set up " + refusal.text, "",
                               refusal_hint(request, refusal, has_other_queues)});
  }
  if (!refusal.text.empty()) {
    throw StoreError("55000",
                     {fmt::format("found no queue that this role may watch in {}", place),
                      fmt::format("To watch {}.", refusal.text), ""},
                     no_queue_word);
  }
  const std::string unsupported =
      presets::find_unsupported_table(queue, request.queue.preset, request.queue.schema);
  if (!unsupported.empty() && (request.kinds.empty() || kinds_hint(queue).empty())) {
    throw StoreError("55000", {unsupported, "", presets::unsupported_hint}, no_queue_word);
  }
  const std::string& schema = request.queue.schema;
  const std::string schemas =
      schema.empty() ? "every schema" : fmt::format("schema \"{}\"", schema);
  if (!request.queue.preset.empty() && request.kinds.empty()) {
    const presets::Preset preset = presets::load_preset(request.queue.preset);
    throw StoreError(
        "55000",
        {fmt::format("found no queue of preset {} in {}", preset.name, place),
         fmt::format("Looked in {} for the table {} of {}.", schemas, preset.table,
                     preset.releases),
         fmt::format("Run the queue's migrations first.{}",
                     preset.declared ? " If the table has another name, add --table." : "")},
        no_queue_word);
  }
  std::vector<std::string> tables;
  for (const std::string& name : presets::preset_names()) {
    tables.push_back(fmt::format("{} ({})", presets::load_preset(name).table, name));
  }
  std::string hint =
      "Check that this is the queue's database, and that its migrations have run. For your own "
      "table, pass --table, --running and --requeue; for a view, pass --kind, --view and "
      "--transition.";
  std::vector<std::string> likely;
  if (!schema.empty() && !presets::has_schema(queue, schema)) {
    hint = fmt::format("The schema \"{}\" does not exist.", schema);
  } else {
    likely = presets::likely_job_tables(connection_to(request.database), request.command());
  }
  if (!likely.empty() && log::is_on_terminal()) {
    hint = fmt::format("If one of these tables has your jobs, its command tells more.\n{}",
                       fmt::join(likely, "\n"));
  } else if (!likely.empty()) {
    for (const std::string& line : likely) log::warn("possible job table: {}", line);
    hint = "If one of the tables above has your jobs, its command tells more.";
  }
  if (const std::string known = kinds_hint(queue); !request.kinds.empty() && !known.empty())
    hint = known + " " + hint;
  if (request.kinds.empty() && presets::has_extension(queue)) {
    hint = fmt::format(
        "A database that uses only dispatch needs no setup, and has no reporter: for alerts, run "
        "\"{}\" from cron. {}",
        printed_command("doctor"), hint);
  }
  std::string wanted = request.is_standalone ? "to set up" : "to watch";
  if (!request.kinds.empty()) wanted = fmt::format("of kind {}", fmt::join(request.kinds, ", "));
  throw StoreError(
      "55000",
      {fmt::format("found no queue {} in {}", wanted, place),
       fmt::format("Looked in {} for these tables: {}.", schemas, fmt::join(tables, ", ")), hint},
      no_queue_word);
}

}  // namespace ql3::cli::watch
