#include "client/evidence/loss_timer.hpp"

#include <algorithm>

#include <fmt/format.h>

namespace ql3 {

namespace {

constexpr std::chrono::minutes loss_timer_retention{1};

// Leaves out what differs between the jobs of one worker, or changes when it dies.
std::size_t loss_timer_key(const Worker& worker) {
  return std::hash<std::string>()(fmt::format("{} {} {} {} {} {}", worker.host, worker.pid,
                                              worker.name_space, worker.pod, worker.pod_uid,
                                              worker.incarnation));
}

// `evidence` is empty or a compact JSON object. Parsing it for every job would slow down recovery.
void add_missing_since(std::string& evidence, UnixTime time) {
  if (evidence.empty()) evidence = "{}";
  evidence.insert(
      1, fmt::format(R"("missing_since":{:.3f}{})", std::chrono::duration<double>(time).count(),
                     evidence == "{}" ? "" : ","));
}

}  // namespace

void LossTimer::recall(Connection& connection, const std::string& kind, Clock::Length limit) {
  const Parameter parameters[] = {kind};
  const Result rows = connection.query(
      "SELECT worker, (EXTRACT(epoch FROM alive_at) * 1e6)::bigint FROM "
      "ql3.ql3_last_alive($1::text)",
      parameters, limit);
  const std::lock_guard lock(mutex_);
  for (int row = 0; row < rows.rows(); ++row) {
    Times& times = times_[loss_timer_key(worker_of_columns(std::string(rows.text(row, 0))))];
    times.alive = std::max(times.alive, UnixTime(rows.integer(row, 1)));
  }
}

void LossTimer::note_survey(std::span<const Worker> workers, std::span<const ProbeAnswer> answers,
                            UnixTime now) {
  std::vector<Times*> checked;
  for (std::size_t at = 0; at < workers.size(); ++at) {
    Times& times = times_.try_emplace(loss_timer_key(workers[at]), Times{now}).first->second;
    times.checked = now;
    if (answers[at].verdict != Verdict::running) times.doubted = now;
    checked.push_back(&times);
  }
  // A new worker that reuses a name is no sign of life for the jobs of the old one.
  for (Times* const times : checked) {
    if (times->doubted != now) times->alive = now;
  }
  if (std::chrono::abs(now - pruned_) < loss_timer_retention) return;
  pruned_ = now;
  std::erase_if(times_,
                [&](const auto& each) { return now - each.second.checked > loss_timer_retention; });
}

std::vector<ProbeAnswer> LossTimer::check(std::span<const Worker> workers, const WorkerCheck& how) {
  std::vector<ProbeAnswer> answers = probe_->check(workers, how);
  if (!how.time) return answers;
  const std::lock_guard lock(mutex_);
  if (!how.confirm) {
    const auto uptime = std::chrono::duration_cast<UnixTime>(BootClock::now().time_since_epoch());
    note_survey(workers, answers, how.time->database + (uptime - how.time->boot));
    return answers;
  }
  for (std::size_t at = 0; at < workers.size(); ++at) {
    if (answers[at].verdict != Verdict::not_running) continue;
    const auto known = times_.find(loss_timer_key(workers[at]));
    if (known != times_.end()) add_missing_since(answers[at].evidence, known->second.alive);
  }
  return answers;
}

}  // namespace ql3
