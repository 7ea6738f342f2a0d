// The question of a command that lets ql3 recover jobs again, which can end some of them.
#pragma once

#include <functional>
#include <optional>

#include <unistd.h>

#include "cli/base/command.hpp"
#include "cli/base/log.hpp"
#include "cli/base/output.hpp"
#include "cli/oncall/fate.hpp"

namespace ql3::cli {

// An interactive shell gives each command a process group. A script's commands share the script's.
inline bool was_typed_at_a_prompt() {
  return tcgetpgrp(STDIN_FILENO) == getpid() && isatty(STDERR_FILENO) != 0;
}

inline void warn_of_fates(std::span<const oncall::Prediction> jobs) {
  for (const oncall::Prediction& each : jobs)
    log::warn("job {}: {}", printable(each.id), printable(each.text));
}

// Warns of each job that `predict` says would end, and then calls `ask` with their number. If a
// person can answer, it repeats both until no job would end that has not been shown.
inline bool confirm_fates(const std::function<std::vector<oncall::Prediction>()>& predict,
                          const Consent& consent, const std::function<bool(std::size_t)>& ask) {
  for (std::optional<oncall::ShownFates> shown;;) {
    std::vector<oncall::Prediction> ending = predict();
    std::erase_if(ending, [](const oncall::Prediction& each) { return !each.ends_job(); });
    oncall::ShownFates now;
    now.add(ending);
    if (shown && shown->covers(now)) return true;
    if (shown) log::warn("{}", oncall::new_fates_text);
    warn_of_fates(ending);
    if (!ask(ending.size())) return false;
    if (consent.yes || isatty(STDIN_FILENO) == 0) return true;
    shown = now;
  }
}

}  // namespace ql3::cli
