#include "cli/presets/death_policy.hpp"

#include <fmt/format.h>

#include "cli/base/log.hpp"

namespace ql3::cli::presets {

namespace {

bool never_reruns(const Settings& settings) {
  return settings.fail_on_death || (settings.table && settings.table->options.requeue.empty());
}

std::string describe_death_limit(const Settings& settings) {
  if (never_reruns(settings)) return "A job fails when its worker dies, and is not rerun.";
  if (settings.table && settings.table->options.fail.empty() && settings.max_deaths) {
    return fmt::format("A job is left for the operator when {} of its workers have died in a row.",
                       *settings.max_deaths);
  }
  if (!settings.max_deaths) return "A job is requeued until it reaches the queue's attempt limit.";
  return fmt::format("A job fails when {} of its workers have died.", *settings.max_deaths);
}

}  // namespace

void set_last_attempt_delay(Milliseconds delay, Queue& queue) {
  Settings& settings = queue.settings;
  settings.last_attempt_delay = delay;
  if (!queue.preset.postpones) {
    log::warn("--last-attempt-delay has no effect on {}: ql3 cannot postpone its jobs{}",
              settings.kind,
              queue.preset.name == custom_table_preset
                  ? "; with --max-deaths 10, they outlast a bad deploy too"
                  : "");
  } else if (delay.count() != 0 && never_reruns(settings)) {
    log::warn("--last-attempt-delay has no effect on {}: none of its jobs runs again",
              settings.kind);
  }
}

std::string describe_death_policy(const Queue& queue) {
  const Settings& settings = queue.settings;
  std::string text = describe_death_limit(settings);
  if (never_reruns(settings)) return text;
  if (queue.preset.postpones && settings.last_attempt_delay.count() != 0 &&
      settings.max_deaths.value_or(3) > 2) {
    text += fmt::format(
        "\nAfter two or more deaths, its last attempt waits at least {} (--last-attempt-delay).",
        to_text(settings.last_attempt_delay));
  }
  if (settings.table) return text;
  if (settings.spare_deploys == false) {
    return text +
           "\nA deploy or a failed liveness check uses up an attempt too (--no-spare-deploys).";
  }
  // A library with a limit of deaths stores no limit of attempts that ql3 could read.
  return text + fmt::format("\nA deploy costs a job no attempt{} (--spare-deploys).",
                            queue.preset.default_max_deaths ? "" : ", unless the job has only one");
}

}  // namespace ql3::cli::presets
