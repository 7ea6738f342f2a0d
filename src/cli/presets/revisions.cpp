// The preset checks of ql3 ready.
#include <utility>

#include <fmt/format.h>

#include "cli/presets/commands.hpp"
#include "cli/presets/damage.hpp"
#include "cli/base/remedy.hpp"
#include "client/store_error.hpp"

namespace ql3::cli::presets {

namespace {

ReadyCheck check_preset_objects(Connection& connection, const Queue& queue) {
  const std::string damage = find_damage(connection, queue);
  ReadyCheck check;
  check.name = "preset_objects";
  check.needed_for = "recovery";
  check.ok = damage.empty();
  check.detail = fmt::format(
      "kind {}: {}", queue.settings.kind,
      check.ok ? fmt::format("the objects in schema \"{}\" are intact", queue.home()) : damage);
  if (!check.ok) check.remedy = setup_command(queue.settings.kind);
  return check;
}

}  // namespace

void require_migrated(const Queue& queue) {
  if (!queue.needs_migration()) return;
  throw StoreError("55000", {fmt::format("kind {} was set up by an earlier release; run {}",
                                         queue.settings.kind, setup_command(queue.settings.kind)),
                             "", ""});
}

std::vector<ReadyCheck> check_revisions(Connection& connection) {
  std::vector<ReadyCheck> checks;
  for (const Queue& queue : detect_queues(connection)) {
    if (queue.installed_revision == 0) continue;
    ReadyCheck check;
    check.name = "preset_revision";
    check.needed_for = "recovery";
    check.ok = queue.installed_revision >= queue.preset.revision;
    check.detail = fmt::format("preset {} in schema \"{}\" is at revision {}", queue.preset.name,
                               queue.schema, queue.installed_revision);
    if (!check.ok) {
      check.detail += fmt::format("; a newer one exists (revision {})", queue.preset.revision);
      check.remedy = setup_command(queue.settings.kind);
    }
    checks.push_back(std::move(check));
    if (queue.has_known_objects()) checks.push_back(check_preset_objects(connection, queue));
  }
  return checks;
}

}  // namespace ql3::cli::presets
