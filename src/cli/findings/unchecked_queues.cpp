#include "cli/findings/unchecked_queues.hpp"

#include <fmt/format.h>

namespace ql3::cli::findings {

// Only a warning, because a framework's migrations create job tables that many teams never use.
Finding unreported_queue_finding(const presets::Queue& queue) {
  const char* const text = queue.installed_revision == 0
                               ? "ql3 is not set up for this queue"
                               : "this queue is not registered, or this role cannot see that";
  return warning("not_set_up", text, "run ql3 doctor as the owner of its table")
      .of(queue.settings.kind);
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
