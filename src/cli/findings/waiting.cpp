#include "cli/findings/waiting.hpp"

#include <algorithm>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "cli/oncall/queue_facts.hpp"
#include "cli/base/remedy.hpp"

namespace ql3::cli::findings {

namespace {

using oncall::duration_text;

Finding stall_of(const std::string& kind, const inspect::Waiting& waiting,
                 const inspect::WaitingGroup& group) {
  const std::string limit = duration_text(waiting.limit);
  if (waiting.doubt == inspect::StallDoubt::deleted_jobs) {
    return warning(
        "waiting_unconfirmed",
        fmt::format("{}. Jobs were taken in the last {}, but ql3 cannot tell from which queue",
                    waiting_text(group), limit),
        "check that a worker serves this one");
  }
  if (group.is_busy) {
    Finding backlog =
        warning("backlog",
                fmt::format("{}. Every worker is busy, and none has taken a job in the last {}",
                            waiting_text(group), limit),
                "add workers, or see in ql3 status whether the running jobs are stuck");
    backlog.state = "waiting";
    return backlog;
  }
  Finding stall = failure(
      "waiting", fmt::format("{}, and none was taken in the last {}", waiting_text(group), limit),
      "start a worker, or check whether the running ones are stuck");
  stall.title = fmt::format("No worker takes the jobs of kind {}{}", kind,
                            group.name.empty() ? "" : fmt::format(" in queue \"{}\"", group.name));
  if (waiting.hides_pauses) {
    stall.text += ". The queue may be paused, which the database does not show";
    stall.fix = "if it is not, " + stall.fix;
  }
  if (waiting.doubt == inspect::StallDoubt::hidden_pause) {
    stall.severity = Severity::warn;
    stall.state = std::exchange(stall.check, "waiting_or_paused");
  }
  return stall;
}

Finding stranded_of(const presets::Queue& queue, const inspect::Waiting& waiting) {
  const inspect::WaitingGroup& lost = waiting.stranded;
  std::string fix = "start a worker that has this task";
  if (queue.settings.table) {
    fix = waiting.is_defined
              ? "correct --requeue, because its result does not match --waiting"
              : "check that a worker is running and that it fetches what --requeue sets; if the "
                "queue is only long, add --waiting and --due";
    fix += ". If --requeue only marks the job for your application's sweep, check that it runs";
  }
  Finding stranded = failure("stranded",
                             fmt::format("job {} was requeued {} and has not started again",
                                         lost.name, oncall::ago(lost.oldest_wait)),
                             fix)
                         .of(queue.settings.kind);
  stranded.count = lost.jobs;
  return stranded;
}

// Only a warning, because an application may hold these jobs back on purpose.
Finding blocked_of(const std::string& kind, const inspect::WaitingGroup& group) {
  const std::string text = fmt::format(
      "{} cannot start after another job's failure; the oldest has waited {} for job {}",
      oncall::counted(group.jobs, "due job"), duration_text(group.oldest_wait), group.name);
  Finding blocked = warning("blocked", text,
                            "once the cause is fixed, retry the failed job, unless its dead letter "
                            "is handled instead")
                        .of(kind);
  blocked.id = group.name;
  blocked.count = group.jobs;
  return blocked;
}

Finding undated_of(const std::string& kind, std::int64_t jobs) {
  return warning("no_due_time",
                 fmt::format("{} no due time, so ql3 cannot tell whether a worker is missing",
                             oncall::counted(jobs, "waiting job") + (jobs == 1 ? " has" : " have")),
                 "if such a job is never to run, exclude it with --waiting; if it may run at once, "
                 "run " +
                     setup_command(kind, "--due \"coalesce(COLUMN, CREATION_TIME)\""))
      .of(kind);
}

// Whether a worker from before that time is still there, and so may have the earlier run.
bool has_older_worker(const Fleet& fleet, std::span<const Session> sessions, double age) {
  const auto is_older_wrapper = [&](const Wrapper& each) { return each.is_live && each.age > age; };
  const auto is_older_taker = [&](const Taker& each) {
    return each.age > age && std::ranges::count(sessions, each.backend, &Session::pid) > 0;
  };
  return std::ranges::any_of(fleet.wrappers, is_older_wrapper) ||
         std::ranges::any_of(fleet.takers, is_older_taker);
}

std::string due_option_fix(const presets::Queue& queue) {
  return "run " + setup_command(queue.settings.kind, "--waiting CONDITION --due COLUMN");
}

Finding second_run_of(const presets::Queue& queue, const std::string& id, const std::string& fix) {
  const std::string risk = "its earlier worker may still be running it";
  if (queue.preset.name == presets::custom_table_preset && queue.settings.table &&
      queue.settings.table->options.due.empty()) {
    return warning(
        "worker_changed",
        fmt::format("a second worker has taken job {}; unless that is a retry, {}", id, risk),
        "to tell which, " + due_option_fix(queue));
  }
  return failure("runs_twice",
                 fmt::format("the queue's own timeout has started job {} again, and {}", id, risk),
                 fix);
}

}  // namespace

std::vector<Finding> examine_waiting(const presets::Queue& queue, const inspect::Waiting& waiting) {
  const std::string& kind = queue.settings.kind;
  std::vector<Finding> found;
  found.reserve(waiting.stalled.size() + 2);
  for (const inspect::WaitingGroup& group : waiting.stalled) {
    found.emplace_back(stall_of(kind, waiting, group).of(kind, group.name)).count = group.jobs;
  }
  if (waiting.stranded.jobs > 0) found.push_back(stranded_of(queue, waiting));
  if (waiting.blocked.jobs > 0) found.push_back(blocked_of(kind, waiting.blocked));
  if (waiting.undated > 0) found.push_back(undated_of(kind, waiting.undated));
  if (!waiting.is_defined && waiting.limit > 0 && !oncall::only_fails_jobs(queue)) {
    found.push_back(
        warning("waiting_unchecked", "waiting jobs are not checked", due_option_fix(queue))
            .of(kind));
  } else if (waiting.is_defined && waiting.stalled.empty() && waiting.blocked.jobs == 0) {
    found.push_back({Severity::ok, "waiting", kind, {}, waiting_text(waiting.all)});
  }
  return found;
}

std::vector<TimedJob> read_timed_jobs(inspect::QueueReader& reader, const presets::Queue& queue) {
  const std::string timeouts = inspect::QueueReader::section(queue, "timeouts");
  if (timeouts.empty()) return {};
  // The warning comes when four fifths of the time have passed.
  const std::string query = fmt::format(
      "SELECT id, {} AS restarted, date_part('epoch', started_at + timeout - now()) AS time_left"
      " FROM ({}) AS job (id, started_at, timeout, restarted_at)"
      " WHERE restarted_at IS NOT NULL OR started_at + timeout * 0.8 < now()"
      " ORDER BY started_at + timeout, id LIMIT 1000",
      inspect::seconds_since("restarted_at"), timeouts);
  std::vector<TimedJob> jobs;
  for (const nlohmann::json& row : reader.rows(queue, query)) {
    TimedJob& job = jobs.emplace_back();
    job.id = inspect::text_of(row, "id");
    if (row.at("restarted").is_number()) job.restart_age = row.at("restarted").get<double>();
    job.time_left = inspect::number_of(row, "time_left");
  }
  return jobs;
}

std::vector<Finding> examine_timeouts(const presets::Queue& queue, std::span<const TimedJob> jobs,
                                      const Fleet& fleet, std::span<const Session> sessions) {
  if (jobs.empty()) return {};
  const std::string& fix = queue.preset.timeout_fix;
  std::vector<Finding> found;
  for (const auto& [id, restart_age, left] : jobs) {
    const bool is_twice = restart_age && has_older_worker(fleet, sessions, restart_age.value_or(0));
    if (!is_twice && (restart_age || !left)) continue;
    const Finding finding = is_twice
                                ? second_run_of(queue, id, fix)
                                : warning("timeout_near",
                                          fmt::format("the queue's own timeout will start job {} "
                                                      "again in {}, even if it is still running",
                                                      id, duration_text(left.value_or(0))),
                                          fix);
    const auto first = std::ranges::find(found, finding.check, &Finding::check);
    if (first == found.end()) {
      found.emplace_back(finding.of(queue.settings.kind)).id = id;
    } else {
      first->subject = oncall::counted(++first->count, "job");
    }
  }
  return found;
}

std::string waiting_text(const inspect::WaitingGroup& group) {
  if (group.jobs == 0) return "no job is due";
  const std::string wait = duration_text(group.oldest_wait);
  if (group.jobs == 1) return "1 job is due; it has waited " + wait;
  return fmt::format("{} jobs are due; the oldest has waited {}", group.jobs, wait);
}

}  // namespace ql3::cli::findings
