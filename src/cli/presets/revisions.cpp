// The preset checks of ql3 ready.
#include <utility>

#include <fmt/format.h>

#include "cli/presets/commands.hpp"

namespace ql3::cli::presets {

namespace {

std::string schema_argument(const Queue& queue) {
  if (queue.schema == queue.preset.default_schema) return {};
  std::string argument = " --schema '";
  for (const char character : queue.schema) {
    argument += character == '\'' ? "'\\''" : std::string(1, character);
  }
  return argument + "'";
}

}  // namespace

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
      check.remedy =
          fmt::format("ql3 attach --preset {}{}", queue.preset.name, schema_argument(queue));
    }
    checks.push_back(std::move(check));
  }
  return checks;
}

}  // namespace ql3::cli::presets
