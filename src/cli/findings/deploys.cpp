#include "cli/findings/deploys.hpp"

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "cli/oncall/wording.hpp"

namespace ql3::cli::findings {

namespace {

constexpr int first_revision_with_shutdowns = 5;
constexpr const char* sparable_jobs_query =
    "SELECT count(*) AS jobs FROM @home@.@prefix@_deaths"
    " WHERE was_sparable AND died_at > now() - interval '7 days'";

// A successor gets the option's time to take a job, after a few seconds for the stop.
constexpr const char* restarts_query = R"(
SELECT 'worker_restarted' AS check, format('%s (%s)', host, left(id, 20)) AS subject
  FROM @home@.@prefix@_stops JOIN @home@.@prefix@_incarnations ON id = incarnation
 WHERE stalled_queue IS NOT NULL AND coalesce(ended_at, presumed_at) > now() - interval '15 min'
 UNION
SELECT 'restart_failed', queue FROM @home@.@prefix@_vain_restarts() AS r
 WHERE stopped_at + @stall_limit@ + interval '10 s' < now()
   AND EXISTS (SELECT FROM @home@.@prefix@_due_queues()
                WHERE queue = r.queue AND due < stopped_at))";

constexpr const char* restartable_query = R"(
SELECT 'worker_stalled' AS check, queue AS subject FROM @home@.@prefix@_neglected()
 WHERE greatest(due, taken_at) < @since@
   AND NOT suspects <@ ARRAY(SELECT worker FROM @home@.@prefix@_queue_takes
                              WHERE taken_at > @since@))";

}  // namespace

std::vector<Finding> examine_deploys(inspect::QueueReader& reader, const presets::Queue& queue) {
  if (queue.installed_revision < first_revision_with_shutdowns || queue.settings.spare_deploys ||
      queue.settings.table) {
    return {};
  }
  const nlohmann::json row = reader.rows(queue, sparable_jobs_query).at(0);
  const std::int64_t jobs = inspect::number_of(row, "jobs").value_or(0);
  if (jobs == 0) return {};
  return {{Severity::warn,
           "failed_by_deploy",
           queue.settings.kind,
           {},
           fmt::format("in the last 7 days, a shutdown used up the last attempt of {}",
                       oncall::counted(jobs, "job")),
           "pass --spare-deploys to ql3 watch or ql3 attach"}};
}

std::vector<Finding> examine_restarts(inspect::QueueReader& reader, const presets::Queue& queue,
                                      const inspect::Waiting& waiting) {
  const bool is_on = queue.settings.restart_stalled.count() != 0;
  if (!is_on && (waiting.stalled.empty() || waiting.doubt != inspect::StallDoubt::none ||
                 !reader.has_table(queue, "stalls")))
    return {};
  const std::string since = fmt::format("(now() - interval '{} s')", waiting.limit);
  std::vector<Finding> found;
  for (const auto& row :
       reader.rows(queue, is_on ? restarts_query : restartable_query, {{"since", since}})) {
    Finding each{Severity::warn,
                 inspect::text_of(row, "check"),
                 queue.settings.kind,
                 inspect::text_of(row, "subject"),
                 "a live worker of this queue has stopped fetching",
                 "restart it; ql3 watch --restart-stalled 5m does that automatically"};
    if (each.check == "worker_restarted") {
      each.text = "--restart-stalled has stopped this worker, which took no due job";
      each.fix = "look for the cause in its log";
      each.is_event = true;
    } else if (each.check == "restart_failed") {
      each.severity = Severity::fail;
      each.text = "a restart did not help, so no more workers are stopped";
      each.fix = "check that a new worker has started, and that it can take the oldest due job";
    }
    found.push_back(std::move(each));
  }
  return found;
}

}  // namespace ql3::cli::findings
