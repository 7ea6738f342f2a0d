#include "cli/findings/deploys.hpp"

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "cli/oncall/wording.hpp"
#include "cli/base/remedy.hpp"

namespace ql3::cli::findings {

namespace {

constexpr const char* sparable_jobs_query =
    "SELECT count(*) AS jobs FROM @home@.@prefix@_deaths"
    " WHERE was_sparable AND died_at > now() - interval '7 days'";

// A successor gets the option's time to take a job, after a few seconds for the stop.
constexpr const char* restarts_query = R"(
SELECT format('%s (%s)', host, left(id, 20)) AS worker, '' AS queue
  FROM @home@.@prefix@_stops JOIN @home@.@prefix@_incarnations ON id = incarnation
 WHERE stalled_queue IS NOT NULL AND coalesce(ended_at, presumed_at) > now() - interval '15 min'
 UNION
SELECT '', queue FROM @home@.@prefix@_vain_restarts() AS r
 WHERE stopped_at + @stall_limit@ + interval '10 s' < now()
   AND EXISTS (SELECT FROM @home@.@prefix@_due_queues()
                WHERE queue = r.queue AND due < stopped_at))";

constexpr const char* restartable_query = R"(
SELECT queue FROM @home@.@prefix@_neglected()
 WHERE greatest(due, taken_at) < @since@
   AND NOT suspects <@ ARRAY(SELECT worker FROM @home@.@prefix@_queue_takes
                              WHERE taken_at > @since@))";

}  // namespace

std::int64_t read_sparable_jobs(inspect::QueueReader& reader, const presets::Queue& queue) {
  if (queue.settings.spare_deploys == true || queue.settings.table) return 0;
  return inspect::number_of(reader.rows(queue, sparable_jobs_query).at(0), "jobs").value_or(0);
}

std::vector<Finding> examine_deploys(const std::string& kind, std::int64_t sparable_jobs) {
  if (sparable_jobs == 0) return {};
  return {warning("failed_by_deploy",
                  fmt::format("in the last 7 days, a shutdown used up the last attempt of {}",
                              oncall::counted(sparable_jobs, "job")),
                  "run " + setup_command(kind, "--spare-deploys"))
              .of(kind)};
}

RestartFacts read_restarts(inspect::QueueReader& reader, const presets::Queue& queue,
                           const inspect::Waiting& waiting) {
  RestartFacts facts;
  if (queue.settings.restart_stalled.count() != 0) {
    for (const auto& row : reader.rows(queue, restarts_query)) {
      if (const std::string worker = inspect::text_of(row, "worker"); !worker.empty()) {
        facts.restarted_workers.push_back(worker);
      } else {
        facts.queues_restarted_in_vain.push_back(inspect::text_of(row, "queue"));
      }
    }
  } else if (!waiting.stalled.empty() && waiting.doubt == inspect::StallDoubt::none &&
             reader.has_table(queue, "stalls")) {
    const std::string since = fmt::format("(now() - interval '{} s')", waiting.limit);
    for (const auto& row : reader.rows(queue, restartable_query, {{"since", since}})) {
      facts.restartable_queues.push_back(inspect::text_of(row, "queue"));
    }
  }
  return facts;
}

std::vector<Finding> examine_restarts(const std::string& kind, const RestartFacts& facts) {
  std::vector<Finding> found;
  const auto report = [&](const std::vector<std::string>& subjects, const Finding& finding) {
    for (const std::string& subject : subjects) found.push_back(finding.of(kind, subject));
  };
  report(facts.queues_restarted_in_vain,
         failure("restart_failed", "a restart did not help, so no more workers are stopped",
                 "check that a new worker has started, and that it can take the oldest due job"));
  Finding restarted = warning("worker_restarted",
                              "--restart-stalled has stopped this worker, which took no due job",
                              "look for the cause in its log");
  restarted.is_event = true;
  report(facts.restarted_workers, restarted);
  report(facts.restartable_queues,
         warning("worker_stalled", "a live worker of this queue has stopped fetching",
                 "restart it; ql3 watch --take-over --restart-stalled 5m does that automatically, "
                 "and then "
                 "recovers the queue instead of the wrappers"));
  return found;
}

}  // namespace ql3::cli::findings
