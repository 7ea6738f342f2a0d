#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "cli/watch/bridge/bridge.hpp"
#include "cli/watch/bridge/shared_evidence.hpp"
#include "client/base/text.hpp"
#include "client/survey/rows.hpp"
#include "core/limits.hpp"

namespace ql3::cli::watch {

namespace {

// Other hosts see only the results of workers, so those of dead ones carry a transition's error.
WorkerResults with_failed_requeue(Connection& control, const std::string& kind,
                                  WorkerResults results) {
  const auto is_dead = [](const auto& each) { return each.second.state == WorkerState::dead; };
  if (std::ranges::none_of(results, is_dead)) return results;
  const Parameter name = kind;
  const Result failed = control.query(
      "SELECT id, error FROM ql3_watch.jobs WHERE kind = $1 AND failed_at IS NOT NULL"
      " ORDER BY lost_at LIMIT 1",
      {&name, 1}, control_call_limit);
  if (failed.rows() == 0) return results;
  for (auto& each : results) {
    if (!is_dead(each)) continue;
    std::string& reason = each.second.reason;
    reason +=
        fmt::format("; the requeue of job {} failed: {}", failed.text(0, 0), failed.text(0, 1));
    reason = ascii_text(clean_text(reason, note_max));
  }
  return results;
}

}  // namespace

// A survey of any kind may begin with this read.
DatabaseTime Bridge::read_clock() {
  if (const std::optional<DatabaseTime> time = side_reads_.take_time()) return *time;
  try {
    const DatabaseTime time =
        measure_database_time([this](const char* statement) { return queue_.call({}, statement); });
    for (const auto& [kind, source] : sources_) findings_.note_success(kind, Findings::Read::clock);
    return time;
  } catch (const StoreError& error) {
    for (const auto& [kind, source] : sources_) {
      findings_.note_failure(kind, Findings::Read::clock, failure_reason(error));
    }
    throw;
  }
}

SurveyBatch Bridge::read_workers(const std::string& kind, const SurveyPosition& from) {
  const Source& source = sources_.at(kind);
  if (!from.id) {
    findings_.note_survey(kind);
    if (pulses_.is_vacant(kind)) {
      findings_.note_batch(kind, {});
      findings_.note_rest(kind);
      return {};
    }
    pulses_.note_read(kind);
    source.batch.begin_round();
  }
  const std::string query =
      select_surveyed_workers("(" + source.workers_query(from) + ") AS workers");
  SurveyBatch batch = read_surveyed_workers(read(
      source, Findings::Read::workers, [&] { return source.read_batch(queue_, {}, query, from); }));
  findings_.note_batch(kind, batch);
  if (!from.id && batch.workers.empty()) pulses_.note_empty(kind);
  return batch;
}

JobsByWorker Bridge::read_jobs(const std::string& kind, const SurveyPosition& from,
                               std::span<const std::string> workers) {
  const Source& source = sources_.at(kind);
  const std::string with_holds = fmt::format(
      R"((WITH held AS (SELECT id FROM {}.ql3_watch_holds WHERE kind = '{}')
          SELECT *,
                 CASE WHEN '' IN (TABLE held) OR id IN (TABLE held) THEN 'no'
                      ELSE 'now' END AS claim
            FROM ({}) AS listed) AS job ORDER BY job.lost_at)",
      source.schema, kind, sized(source).jobs_query(from, workers));
  JobsByWorker jobs =
      read_surveyed_jobs(read(source, Findings::Read::jobs,
                              Source::batch_settings(from) + select_surveyed_jobs(with_holds)));
  // Only a mirrored job can be claimed already, or be waiting for a retry.
  const Parameter name = kind;
  const Result any = control_.query("SELECT FROM ql3_watch.jobs WHERE kind = $1 LIMIT 1",
                                    {&name, 1}, control_call_limit);
  if (any.rows() == 0) return jobs;
  std::map<std::pair<std::string, std::string>, Claimable> hints;
  try {
    for (const auto& mirrored : surveys_.read_jobs(kind, from, workers)) {
      for (const SurveyedJob& job : mirrored.second) hints[{job.id, job.lost_at}] = job.claimable;
    }
  } catch (const StoreError& error) {
    // A pull that times out gets cheaper only after this survey has reported the live workers.
    if (error.word() != "blind") throw;
  }
  for (auto& [worker, listed] : jobs) {
    for (SurveyedJob& job : listed) {
      const auto hint = hints.find({job.id, job.lost_at});
      if (hint != hints.end() && job.claimable != Claimable::no) job.claimable = hint->second;
    }
  }
  return jobs;
}

bool Bridge::report(const std::string& owner, const std::string& kind,
                    std::chrono::seconds valid_for, const WorkerResults& results) {
  const WorkerResults shown = with_failed_requeue(control_, kind, results);
  findings_.note_results(kind, shown, valid_for);
  return surveys_.report(owner, kind, valid_for, shown);
}

SightingsByName Bridge::read_sightings(const std::string& kind,
                                       std::span<const std::string> names) {
  const Source& source = sources_.at(kind);
  if (auto early = side_reads_.take_sightings(kind, names)) return std::move(*early);
  SightingsByName found =
      read_sighting_rows(queue_.call(Scope::shared(source), sightings_call(source, names)));
  side_reads_.note_names(kind, names);
  return found;
}

void Bridge::record_sightings(const std::string& kind, const SightingsByName& sightings,
                              std::span<const std::string> used_names) {
  const Source& source = sources_.at(kind);
  side_reads_.forget();
  queue_.call(Scope::shared(source), record_sightings_script(source, sightings, used_names));
}

Presence::Places Bridge::heartbeat(const std::string& owner,
                                   std::span<const Presence::Duty> duties) {
  std::map<std::string, std::vector<Presence::Duty>> by_schema;
  for (const Presence::Duty& duty : duties) {
    findings_.note_probe(duty.kind, duty.probe);
    if (!duty.place.empty()) by_schema[sources_.at(duty.kind).schema].push_back(duty);
  }
  Presence::Places places;
  for (const auto& [schema, group] : by_schema) {
    if (!heartbeats_) heartbeats_.emplace(heartbeat_connection(queue_options_, owner));
    const Source& source = sources_.at(group.front().kind);
    try {
      const Result rows =
          heartbeats_->call(Scope::shared(source), heartbeat_call(source, owner, group));
      for (int row = 0; row < rows.rows(); ++row) {
        places[std::string(rows.text(row, 0))].emplace(rows.text(row, 1));
      }
    } catch (const StoreError& error) {
      // Detaching a schema's last queue drops the tables. If that cost the other kinds their
      // heartbeat, a container of the same name would take this one for ended.
      if (error.code() != StoreCode::not_ready) throw;
    }
  }
  return places;
}

}  // namespace ql3::cli::watch
