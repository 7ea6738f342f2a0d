#include "cli/oncall/silent_workers.hpp"

#include <algorithm>
#include <chrono>

#include <fmt/format.h>

namespace ql3::cli::oncall {

void note_silent_worker(Problem& problem, const WorkerLabel& worker, const std::string& reason,
                        std::int64_t now) {
  const Silence& silence = worker.facts.silence;
  if (!silence.since || problem.host.empty()) return;
  const std::int64_t since = std::chrono::floor<std::chrono::seconds>(*silence.since).count();
  const std::int64_t silent_for = std::max<std::int64_t>(now - since, 0);
  problem.silent_for = std::min(silent_for, problem.silent_for.value_or(silent_for));
  if (problem.state != "unknown" || silence.ends_by_itself()) return;

  // A host that has rebooted runs new workers, so a single worker is named by its tag.
  const bool is_first = !problem.remedy;
  const std::string& tag = worker.facts.incarnation;
  const bool is_only = is_first || problem.remedy->options.at(1) == tag;
  if (is_first) problem.reason = reason;
  problem.remedy = {
      fmt::format("if you are sure that the {} stopped", is_only ? "worker has" : "workers have"),
      "requeue",
      {problem.kind},
      {"--host", is_only ? tag : problem.host, "--reason", "the worker is gone"}};
}

}  // namespace ql3::cli::oncall
