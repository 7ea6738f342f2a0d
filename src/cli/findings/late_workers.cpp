#include "cli/findings/late_workers.hpp"

#include <algorithm>
#include <set>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

namespace ql3::cli::findings {

namespace {

// A wrapper asks for stops six times in a lease. Nothing shows when the earlier run ends, so a
// recurring job that starts more than an hour later is not taken for its second run.
constexpr const char* lost_jobs_query = R"(
SELECT lost_job AS job, i.id AS worker, outcome IS NULL AS has_stop,
       date_part('epoch', now() - requested_at) AS age,
       date_part('epoch', now() - coalesce(accepted_at, requested_at + lease / 3) - grace) - 5
         AS overdue_for,
       again.started_at < requested_at + interval '1 hour' AS runs_again
  FROM @home@.@prefix@_stops AS s
  JOIN @home@.@prefix@_incarnations AS i ON i.id = s.incarnation AND i.ended_at IS NULL
  LEFT JOIN (SELECT id::text, started_at FROM @source@ OFFSET 0) AS again
    ON again.id = lost_job COLLATE "C"
 WHERE lost_job IS NOT NULL ORDER BY i.renewed_at DESC, requested_at LIMIT 1000)";

// Planning the source is the larger part of that query.
constexpr const char* any_lost_job_query = R"(
SELECT FROM @home@.@prefix@_stops JOIN @home@.@prefix@_incarnations ON id = incarnation
 WHERE lost_job IS NOT NULL AND ended_at IS NULL LIMIT 1)";

LostJob lost_job_of(const nlohmann::json& row, LostJob::Fence fence) {
  return {.id = inspect::text_of(row, "job"),
          .tag = tag_in(inspect::text_of(row, "worker")),
          .fence = fence,
          .age = inspect::number_of(row, "age").value_or(0),
          .overdue_for = inspect::number_of(row, "overdue_for").value_or(0),
          .runs_again = row.at("runs_again") == true};
}

// A killed container looks live until its lease ends, and a lost host leaves its sessions open. So
// only a renewal or a statement shows that a worker has run in the last `seconds`.
bool was_active_within(std::int64_t seconds, const Wrapper& wrapper,
                       std::span<const Session> sessions) {
  constexpr std::int64_t idle_session_max = 60;
  if (wrapper.ended_age) return false;
  if (wrapper.is_live && wrapper.silent_for < seconds) return true;
  return std::ranges::any_of(sessions, [&](const Session& each) {
    // A pooler can leave the tag to another client.
    return !wrapper.is_pooled && tag_in(each.name) == wrapper.tag &&
           each.idle_for.value_or(seconds) < std::min(seconds, idle_session_max);
  });
}

std::optional<Finding> late_worker_finding(const LostJob& job, const Wrapper& wrapper,
                                           std::span<const Session> sessions) {
  if (!was_active_within(job.age, wrapper, sessions)) return std::nullopt;
  const std::string restart =
      fmt::format("restart it, with SIGTERM to PID {} on its host", wrapper.pid);
  const bool has_stop = job.fence == LostJob::Fence::with_stop;
  if (has_stop && was_active_within(job.overdue_for, wrapper, sessions)) {
    return failure(
        "fenced_worker",
        fmt::format("lost job {} {} and can take no other, but its wrapper has not stopped it",
                    job.id, oncall::ago(job.age)),
        restart);
  }
  if (!job.runs_again) return std::nullopt;
  return failure(
      "runs_twice",
      fmt::format("may still be running job {}, which was requeued {} and has started again",
                  job.id, oncall::ago(job.age)),
      has_stop ? "wait for ql3 run to stop it; --stop-worker avoids such an overlap" : restart);
}

}  // namespace

std::vector<LostJob> read_lost_jobs(inspect::QueueReader& reader, const presets::Queue& queue) {
  using Fence = LostJob::Fence;
  std::vector<LostJob> jobs;
  if (!reader.rows(queue, any_lost_job_query).empty()) {
    for (const nlohmann::json& row : reader.rows(queue, lost_jobs_query)) {
      jobs.push_back(lost_job_of(row, row.at("has_stop") == true ? Fence::with_stop : Fence::none));
    }
  }
  return jobs;
}

std::vector<Finding> examine_late_workers(const SupervisedFleet& queue,
                                          std::span<const LostJob> jobs,
                                          std::span<const Session> sessions) {
  std::vector<Finding> found;
  std::set<std::string> reported;
  for (const LostJob& job : jobs) {
    const auto wrapper = std::ranges::find(queue.fleet.wrappers, job.tag, &Wrapper::tag);
    if (wrapper == queue.fleet.wrappers.end()) continue;
    const std::optional<Finding> finding = late_worker_finding(job, *wrapper, sessions);
    if (!finding || !reported.insert(job.tag).second) continue;
    found.emplace_back(finding->of(queue.kind, wrapper->host)).id = job.id;
  }
  return found;
}

}  // namespace ql3::cli::findings
