#include "cli/queue_db/kind_names.hpp"

#include <algorithm>

#include "cli/presets/preset.hpp"
#include "client/input/names.hpp"
#include "core/names.hpp"

namespace ql3::cli {

namespace {

// A valid kind stays as it is, because a custom source may be named pgboss.
std::string kind_for_name(std::string typed) {
  if (is_kind(typed)) return typed;
  for (std::string name : presets::preset_names()) {
    if (!input::same_name(typed, name)) continue;
    std::ranges::replace(name, '-', '_');
    return name;
  }
  return typed;
}

std::string probe_for_name(std::string typed) {
  const std::size_t end = typed.find('=');
  if (end >= typed.find(':')) return typed;
  return kind_for_name(typed.substr(0, end)) + typed.substr(end);
}

}  // namespace

void accept_preset_names(CLI::App& program) {
  for (CLI::App* const command : program.get_subcommands({})) {
    for (const char* const name : {"KIND", "--kind"}) {
      if (CLI::Option* const option = command->get_option_no_throw(name)) {
        option->transform(kind_for_name);
      }
    }
    if (CLI::Option* const probe = command->get_option_no_throw("--probe")) {
      probe->transform(probe_for_name);
    }
  }
}

}  // namespace ql3::cli
