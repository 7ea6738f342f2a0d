#include "cli/base/detach_consent.hpp"

#include <utility>

#include <unistd.h>

#include "cli/base/exit_code.hpp"

namespace ql3::cli {

// An interactive shell gives each command a process group. A script's commands share the script's.
bool was_typed_at_a_prompt() {
  return tcgetpgrp(STDIN_FILENO) == getpid() && isatty(STDERR_FILENO) != 0;
}

Run ask_before_detach(const CLI::App& command, Run run) {
  if (command.count("--yes") + command.count("--dry-run") > 0 || !was_typed_at_a_prompt()) {
    return run;
  }
  const std::string action = fmt::format(
      "stop recovering the jobs of kind {}, and drop any objects that ql3 installed for it; "
      "no job is changed",
      command.get_option("KIND")->as<std::string>());
  return [action, run = std::move(run)] { return agreed({}, action) ? run() : not_converged; };
}

}  // namespace ql3::cli
