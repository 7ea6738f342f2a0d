#include "cli/oncall/waiting_text.hpp"

#include <fmt/format.h>

#include "cli/oncall/wording.hpp"

namespace ql3::cli::oncall {

namespace {

WaitingFault stall_of(const std::string& kind, const inspect::Waiting& waiting,
                      const inspect::WaitingGroup& group) {
  const std::string place = group.name.empty() ? "" : fmt::format(" in queue \"{}\"", group.name);
  const std::string limit = duration_text(waiting.limit);
  WaitingFault fault{
      "waiting",
      group,
      fmt::format("No worker takes the jobs of kind {}{}", kind, place),
      fmt::format("{}, and none was taken in the last {}", waiting_text(group), limit),
      "start a worker, or check whether the running ones are stuck",
      waiting.doubt};
  if (waiting.doubt == inspect::StallDoubt::deleted_jobs) {
    fault.reason = fmt::format(
        "{}. Jobs were taken in the last {}, but their rows are gone, so ql3 cannot tell from "
        "which queue",
        waiting_text(group), limit);
    fault.fix = "check that a worker serves this one";
  } else if (waiting.hides_pauses) {
    fault.reason += ". The queue may be paused, which the database does not show";
    fault.fix = "if it is not, " + fault.fix;
  }
  return fault;
}

}  // namespace

std::vector<WaitingFault> faults_of(const presets::Queue& queue, const inspect::Waiting& waiting) {
  const std::string& kind = queue.settings.kind;
  std::vector<WaitingFault> faults;
  faults.reserve(waiting.stalled.size() + 1);
  for (const inspect::WaitingGroup& group : waiting.stalled) {
    faults.push_back(stall_of(kind, waiting, group));
  }
  if (const inspect::WaitingGroup& lost = waiting.stranded; lost.jobs > 0) {
    std::string fix = "start a worker that has this task";
    if (queue.settings.table) {
      fix = waiting.is_defined
                ? "correct --requeue, because its result does not match --waiting"
                : "check that a worker is running and that it fetches what --requeue sets; if the "
                  "queue is only long, add --waiting and --due";
    }
    faults.push_back(
        {"stranded", lost,
         fmt::format("{} of kind {} did not start again", counted(lost.jobs, "requeued job"), kind),
         fmt::format("job {} was requeued {} and has not started again", lost.name,
                     ago(lost.oldest_wait)),
         fix});
  }
  return faults;
}

std::string waiting_text(const inspect::WaitingGroup& group) {
  if (group.jobs == 0) return "no job is due";
  const std::string wait = duration_text(group.oldest_wait);
  if (group.jobs == 1) return "1 job is due; it has waited " + wait;
  return fmt::format("{} jobs are due; the oldest has waited {}", group.jobs, wait);
}

}  // namespace ql3::cli::oncall
