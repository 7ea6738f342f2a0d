#include "cli/presets/queue.hpp"

#include <algorithm>
#include <cctype>
#include <cstdint>
#include <stdexcept>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include "cli/presets/table/installed.hpp"
#include "client/input/typed_text.hpp"
#include "core/limits.hpp"

namespace ql3::cli::presets {

namespace {

// Ends with a hash of `whole`, which is FNV-1a because the name is stored.
std::string shortened_name(const std::string& name, const std::string& whole, std::size_t length) {
  std::uint32_t hash = 2166136261U;
  for (const char each : whole) hash = (hash ^ static_cast<unsigned char>(each)) * 16777619U;
  return fmt::format("{}_{:08x}", name.substr(0, length - 9), hash);
}

}  // namespace

std::string Queue::home() const {
  return settings.own_schema ? own_schema_of(settings.kind) : schema;
}

std::string own_schema_of(const std::string& kind) {
  constexpr std::size_t name_max = 63;
  const std::string name = "ql3_queue_" + kind;
  return name.size() <= name_max ? name : shortened_name(name, kind, name_max);
}

// The names of tenants' schemas can be long, and differ only at their ends.
std::string kind_in_schema(const std::string& kind, const std::string& schema, bool is_table,
                           const std::set<std::string>& taken) {
  std::string name = kind + "_";
  for (const unsigned char each : input::lower_case(schema)) {
    name += each < 0x80 && std::isalnum(each) != 0 ? static_cast<char>(each) : '_';
  }
  const std::size_t length = is_table ? table_kind_max : static_cast<std::size_t>(kind_max);
  name.resize(std::min(name.size(), length));
  return taken.contains(name) ? shortened_name(name, schema, length) : name;
}

void offer_free_kinds(std::vector<Queue>& queues) {
  std::set<std::string> taken;
  for (const Queue& each : queues) {
    if (each.installed_revision != 0) taken.insert(each.settings.kind);
  }
  for (Queue& each : queues) {
    if (each.installed_revision != 0 || !taken.contains(each.settings.kind)) continue;
    each.settings.kind =
        kind_in_schema(each.preset.kind, each.schema, each.preset.declared.has_value(), taken);
  }
}

Queue assumed_queue(const Preset& preset, const std::string& schema) {
  Queue queue;
  queue.preset = preset;
  queue.schema = schema.empty() ? preset.default_schema : schema;
  queue.settings.kind = preset.kind;
  queue.settings.max_deaths = preset.default_max_deaths;
  return queue;
}

std::optional<Queue> choose_queue(const std::vector<Queue>& found, const std::string& schema) {
  std::vector<Queue> candidates = found;
  std::erase_if(candidates, [&](const Queue& queue) {
    return queue.owner.empty() || (!schema.empty() && queue.schema != schema);
  });
  // If no table fits, one is still chosen, so that the preset's check can say what it lacks.
  if (std::any_of(candidates.begin(), candidates.end(),
                  [](const Queue& queue) { return queue.has_columns; })) {
    std::erase_if(candidates, [](const Queue& queue) { return !queue.has_columns; });
  }
  if (candidates.empty()) return std::nullopt;
  std::vector<std::string> schemas;
  for (const Queue& queue : candidates) {
    if (candidates.size() == 1 || queue.schema == queue.preset.default_schema) return queue;
    schemas.push_back(queue.schema);
  }
  throw std::invalid_argument(
      fmt::format("{} is in several schemas (\"{}\"); choose one with --schema",
                  candidates.front().preset.name, fmt::join(schemas, "\", \"")));
}

// A library's worker records its own results.
Milliseconds result_wait_of(const Queue& queue) {
  const bool is_own_table = queue.preset.name == custom_table_preset;
  if (!queue.settings.table || queue.preset.form != Form::column) return Milliseconds(0);
  return queue.settings.result_wait.value_or(std::chrono::seconds(is_own_table ? 60 : 0));
}

bool has_former_death_limit(const Queue& queue) {
  constexpr int last_revision = 14;
  constexpr int former_limit = 5;
  return queue.installed_revision <= last_revision && queue.settings.max_deaths == former_limit;
}

std::string installation_comment(const Queue& queue) {
  const Settings& settings = queue.settings;
  nlohmann::json stored = {{"preset", queue.preset.name},
                           {"revision", queue.preset.revision},
                           {"kind", settings.kind},
                           {"max_deaths", nullptr},
                           {"on_death", settings.fail_on_death ? "fail" : "retry"},
                           {"trust_pooler", settings.trust_pooler},
                           {"own_schema", settings.own_schema}};
  if (settings.max_deaths) stored["max_deaths"] = *settings.max_deaths;
  if (settings.max_runtime.count() != 0) stored["max_runtime_ms"] = settings.max_runtime.count();
  if (settings.restart_stalled.count() != 0) {
    stored["restart_stalled_ms"] = settings.restart_stalled.count();
  }
  if (settings.last_attempt_delay != default_last_attempt_delay) {
    stored["last_attempt_delay_ms"] = settings.last_attempt_delay.count();
  }
  if (settings.result_wait) stored["result_wait_ms"] = settings.result_wait->count();
  if (!settings.has_fence) stored["no_fence"] = true;
  if (!settings.then.empty()) stored["then"] = settings.then;
  if (!settings.then_failed.empty()) stored["then_failed"] = settings.then_failed;
  if (settings.has_outbox) stored["outbox"] = true;
  stored["spare_deploys"] = settings.spare_deploys.value_or(true);
  if (queue.preset.form == Form::column) stored["no_trigger"] = true;
  if (settings.table) {
    stored["table"] = queue.preset.table;
    stored["job_table"] = table_as_json(*settings.table);
  }
  try {
    return stored.dump();
  } catch (const nlohmann::json::type_error&) {
    throw std::invalid_argument("an option is not valid UTF-8");
  }
}

}  // namespace ql3::cli::presets
