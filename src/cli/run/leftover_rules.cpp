#include "cli/run/leftover_rules.hpp"

#include <utility>

#include <fmt/format.h>
#include <sys/wait.h>

#include "cli/run/signal_relay.hpp"
#include "cli/run/system.hpp"

namespace ql3::cli::wrapper {

namespace {

constexpr const char* left_behind = "its command has exited and left other processes behind";

LeftoverDecision kill_because(std::string reason) {
  return {LeftoverDecision::Fate::kill, std::move(reason)};
}

// A container would end here without the wrapper. Killing its processes first lets the wrapper
// record their end. After a stop by ql3 or a failure, the platform must be able to replace the
// worker.
LeftoverDecision decide_without_job(const LeftoverFacts& facts, LeftoverFacts::CommandEnd end,
                                    Clock::Time now) {
  if (facts.is_stopping())
    return kill_because(fmt::format("{}; if one is the worker, start it with exec", left_behind));
  // If every process is signalled, a launcher can exit before the wrapper's copy arrives.
  const bool has_crashed =
      WIFSIGNALED(end.wait_status) && !is_stop_signal(WTERMSIG(end.wait_status));
  if (has_crashed || now >= end.at + SignalRelay::window) return kill_because(left_behind);
  return {};
}

LeftoverDecision decide_by_job(const LeftoverFacts& facts, Clock::Time ended_at, Clock::Time now) {
  // No job waits for their end, so they fare as they would without the wrapper. But a worker can be
  // without a connection for a while, between two jobs.
  const bool may_have_worker = facts.worker_seen_at && now < *facts.worker_seen_at + facts.patience;
  if (facts.has_job == false && !may_have_worker) return {LeftoverDecision::Fate::leave};
  // After status 0, the worker has a job, or the database has not told in time.
  if (!facts.is_stopping() && (facts.has_job == true || now >= ended_at + job_answer_wait))
    return kill_because(left_behind);
  // They may still finish the job, if they got the signal too or if nothing is about to kill them.
  const bool is_overdue = facts.stop_timeout == Milliseconds(0) && now >= ended_at + facts.patience;
  if (facts.has_job == true && !facts.worker_seen_at && (is_overdue || facts.is_doomed)) {
    return kill_because(
        "its command has exited during a job or a statement that could take one, and no other "
        "process uses the database");
  }
  return {};
}

}  // namespace

LeftoverDecision decide_about_leftovers(const LeftoverFacts& facts, Clock::Time now) {
  if (facts.is_wrapper_killed) return kill_because("the outer process of ql3 run has died");
  if (facts.grace_end && now >= *facts.grace_end) return kill_because("its grace period has ended");
  if (const auto deadline = stop_deadline(facts); deadline && now >= *deadline) {
    return kill_because(
        fmt::format("it did not stop within {} (--stop-timeout)", to_text(facts.stop_timeout)));
  }
  if (!facts.end) return {};
  return depends_on_job(facts) ? decide_by_job(facts, facts.end->at, now)
                               : decide_without_job(facts, *facts.end, now);
}

std::optional<Clock::Time> stop_deadline(const LeftoverFacts& facts) {
  if (!facts.signalled_at || facts.stop_timeout == Milliseconds(0)) return facts.grace_end;
  return earliest_time(facts.grace_end, *facts.signalled_at + facts.stop_timeout);
}

bool depends_on_job(const LeftoverFacts& facts) {
  if (!facts.end || facts.ends_container) return false;
  return facts.signalled_at || (!facts.grace_end && facts.end->wait_status == 0);
}

}  // namespace ql3::cli::wrapper
