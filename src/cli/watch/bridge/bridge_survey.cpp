#include <utility>

#include <fmt/format.h>

#include "cli/presets/quoting.hpp"
#include "cli/watch/bridge/bridge.hpp"
#include "client/survey/rows.hpp"

namespace ql3::cli::watch {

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
  findings_.note_survey(kind);
  return read_surveyed_workers(
      read(source, Findings::Read::workers,
           Source::batch_settings(from) +
               select_surveyed_workers("(" + source.workers_query(from) + ") AS workers")));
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
      source.schema, kind, source.jobs_query(from, workers));
  JobsByWorker jobs =
      read_surveyed_jobs(read(source, Findings::Read::jobs,
                              Source::batch_settings(from) + select_surveyed_jobs(with_holds)));
  // Only a mirrored job can be claimed already, or be waiting for a retry.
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
  findings_.note_results(kind, results, valid_for);
  return surveys_.report(owner, kind, valid_for, results);
}

SightingsByName Bridge::read_sightings(const std::string& kind,
                                       std::span<const std::string> names) {
  const Source& source = sources_.at(kind);
  if (auto early = side_reads_.take_sightings(kind, names)) return std::move(*early);
  SightingsByName found = read_sighting_rows(queue_.call(source, source.sightings_query(names)));
  side_reads_.note_names(kind, names);
  return found;
}

void Bridge::record_sightings(const std::string& kind, const SightingsByName& sightings,
                              std::span<const std::string> used_names) {
  const auto [names, places, facts] = SightingColumns(sightings);
  side_reads_.forget();
  queue_.call(sources_.at(kind),
              fmt::format(R"(
      SET LOCAL lock_timeout = '2s';
      SELECT pg_advisory_xact_lock(hashtextextended('ql3 watch sightings', 0));
      INSERT INTO {0} SELECT '{1}', * FROM unnest({2}::text[], {3}::text[], {4}::text[])
          ON CONFLICT (kind, name, place) DO UPDATE SET facts = excluded.facts, used_at = now();
      DELETE FROM {0} WHERE ctid = ANY (ARRAY(
        SELECT oldest.ctid FROM unnest({2}::text[]) AS recorded, LATERAL (
          SELECT ctid FROM {0} WHERE kind = '{1}' AND name = recorded
           ORDER BY seen_at DESC OFFSET 256) AS oldest));
      UPDATE {0} SET used_at = now()
       WHERE kind = '{1}' AND name = ANY ({5}::text[]) AND used_at < now() - interval '1 day';
      DELETE FROM {0} WHERE {6} AND kind = '{1}' AND used_at < now() - interval '7 days')",
                          sources_.at(kind).schema + ".ql3_watch_sightings", kind,
                          array_literal(names), array_literal(places), array_literal(facts),
                          array_literal(used_names), !used_names.empty()));
}

std::vector<std::string> Bridge::heartbeat(const std::string& owner, const Presence::Duty& duty) {
  if (!heartbeats_) heartbeats_.emplace(heartbeat_connection(queue_options_, owner));
  // A frozen watcher sends no heartbeat, but keeps its session, which is named after it.
  const Result rows = heartbeats_->call(
      sources_.at(duty.kind),
      fmt::format(R"(
      INSERT INTO {0} VALUES ('{1}', {2}, {3})
          ON CONFLICT (kind, owner) DO UPDATE SET seen_at = now();
      DELETE FROM {0} WHERE ctid = ANY (ARRAY(
        SELECT ctid FROM {0} WHERE seen_at < now() - interval '1 day' FOR UPDATE SKIP LOCKED));
      SELECT DISTINCT place FROM {0}
       WHERE kind = '{1}'
         AND (greatest(seen_at, pg_postmaster_start_time()) > now() - interval '15 s'
              OR 'ql3 heartbeat ' || right(owner, 24) IN (
                   SELECT split_part(application_name, ' - ', 1) FROM pg_stat_activity)))",
                  sources_.at(duty.kind).schema + ".ql3_watch_presence", duty.kind,
                  presets::sql_literal(owner), presets::sql_literal(duty.place)));
  std::vector<std::string> places;
  places.reserve(rows.rows());
  for (int row = 0; row < rows.rows(); ++row) places.emplace_back(rows.text(row, 0));
  return places;
}

}  // namespace ql3::cli::watch
