#include "cli/findings/unchecked_queues.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "cli/remedy.hpp"

namespace ql3::cli::findings {

// Only a warning, because a framework's migrations create job tables that many teams never use.
Finding unreported_queue_finding(const presets::Queue& queue) {
  const char* const text = queue.installed_revision == 0
                               ? "ql3 is not set up for this queue"
                               : "this queue is not registered, or this role cannot see that";
  return warning("not_set_up", text, "run ql3 doctor as the owner of its table")
      .of(queue.settings.kind);
}

bool is_new_tenant(const presets::Queue& queue, std::span<const presets::Queue> all) {
  return queue.installed_revision == 0 && queue.has_columns &&
         std::ranges::any_of(all, [&](const presets::Queue& each) {
           return each.installed_revision != 0 && each.preset.name == queue.preset.name;
         });
}

// A customer can sign up between two deploys, and nothing else tells of that tenant's stuck jobs.
Finding new_tenant_finding(const presets::Queue& queue) {
  Finding finding = warning(
      "not_set_up",
      fmt::format("ql3 is not set up in schema {}, so it neither sees nor recovers the jobs there",
                  queue.schema),
      "run " + setup_command(queue.settings.kind));
  finding.is_event = true;
  return finding.of(queue.settings.kind);
}

Finding other_owner_finding(const presets::Queue& queue) {
  Finding finding =
      warning("other_owner", "this login cannot check its jobs",
              fmt::format(R"(check and report them as role "{}")", queue.last_owner()));
  finding.is_event = true;
  return finding.of(queue.settings.kind);
}

Finding other_registry_finding(const std::string& obstacle, bool is_expected) {
  const std::string text = fmt::format("cannot see the queues of another role ({})", obstacle);
  if (is_expected) return advisory(warning("other_owner", text, {}));
  return advisory(failure(
      "other_owner", text,
      "if each owner checks its own queues, pass --own-queues to ql3 doctor and ql3 status"));
}

}  // namespace ql3::cli::findings
