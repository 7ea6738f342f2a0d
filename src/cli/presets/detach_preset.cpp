// ql3 detach, for the kind of a preset.
#include <algorithm>
#include <stdexcept>

#include <fmt/format.h>

#include "cli/presets/commands.hpp"
#include "cli/presets/quoting.hpp"
#include "cli/presets/registration.hpp"
#include "client/input/names.hpp"
#include "client/store_error.hpp"
#include "core/names.hpp"

namespace ql3::cli::presets {

namespace {

// "Solid Queue" can only mean the preset. "pgboss" is a valid kind, which may be the user's own.
std::optional<Preset> preset_named_by(const std::string& kind) {
  const auto name = input::match_name(kind, preset_names());
  if (!name) return std::nullopt;
  Preset preset = load_preset(*name);
  if (is_kind(kind) && kind != preset.kind) return std::nullopt;
  return preset;
}

std::optional<Queue> queue_to_detach(Connection& connection, const std::string& kind,
                                     const std::string& schema) {
  std::vector<Queue> found = detect_queues(connection);
  std::erase_if(found, [&](const Queue& queue) {
    if (queue.installed_revision == 0 && !queue.has_index) return true;
    if (schema.empty()) return queue.settings.kind != kind;
    return queue.schema != schema || (queue.settings.kind != kind && queue.preset.kind != kind);
  });
  if (found.size() > 1) {
    throw std::invalid_argument(
        fmt::format("kind {} has objects in several schemas; choose one with --schema", kind));
  }
  if (found.empty()) return std::nullopt;
  return found.front();
}

}  // namespace

bool detach_preset(const DatabaseOptions& database, const DetachRequest& request) {
  const std::optional<Preset> preset = preset_named_by(request.kind);
  const std::string kind = preset ? preset->kind : request.kind;
  Connection connection(connection_to(database));
  std::optional<Queue> queue;
  try {
    queue = queue_to_detach(connection, kind, request.schema);
  } catch (const StoreError&) {
    // The SQL can be reviewed without a database.
    if (!request.dry_run) throw;
  }
  if (!queue && preset && !preset->declared && request.dry_run) {
    queue = assumed_queue(*preset, request.schema);
  }
  if (!queue) {
    if (request.schema.empty()) return false;
    throw std::invalid_argument(
        fmt::format("schema \"{}\" has no preset of kind {}", request.schema, kind));
  }
  if (request.dry_run) {
    fmt::print("{}", remove_script(*queue, request.locks.hold));
    return true;
  }
  try {
    uninstall(connection, *queue, request.locks,
              has_extension(connection) ? unregister_statement(*queue) : "");
  } catch (const StoreError& error) {
    if (error.code() != StoreCode::denied || queue->owner.empty() ||
        is_owner_login(connection, *queue))
      throw;
    throw StoreError(
        error.sqlstate(),
        {error.server().message, "",
         fmt::format(R"(Connect as role "{}", which owns the job table.)", queue->owner)});
  }
  return true;
}

}  // namespace ql3::cli::presets
