#include "cli/findings/job_source.hpp"

#include <fmt/format.h>

#include "cli/oncall/job_details.hpp"
#include "cli/presets/quoting.hpp"

namespace ql3::cli::findings {

namespace {

constexpr const char* watched_jobs_query =
#include "cli/findings/sql/watched_jobs.sql.inc"
    ;

}  // namespace

std::vector<oncall::Row> JobSource::call(const watch::SourceName& source,
                                         const std::string& query) {
  return oncall::rows_of(queue_.call(source, query));
}

oncall::KindCounts JobSource::read_watched(const watch::SourceName& name) {
  const watch::Source& source =
      watched_.emplace(name.kind, watch::describe_source(queue_, name)).first->second;
  const std::string kind = presets::sql_literal(name.kind);
  const watch::ScriptValues values = {
      {"home", source.schema},
      {"kind", kind},
      {"batch", source.batch_tables({})},
      {"reports", reports_of(source)},
      {"workers", source.by_worker("array_agg(id::text) AS ids, array_agg(lost_at) AS lost_ats,"
                                   " array_agg(started) AS starts")}};
  oncall::KindCounts counts;
  std::int64_t jobs = 0;
  for (const oncall::Row& row : call(source, watch::fill_script(watched_jobs_query, values))) {
    counts.add_group(row);
    jobs += counts.groups.back().jobs;
  }
  counts.capped = jobs >= source.batch.jobs();
  if (jobs > 0) {
    if (auto oldest = find(name.kind, counts.groups.front().id)) counts.oldest = {*oldest};
  }
  const std::string pause = fmt::format(
      "SELECT reason FROM {}.ql3_watch_holds WHERE kind = {} AND id = ''", source.schema, kind);
  for (const oncall::Row& row : call(source, pause)) counts.paused = row[0];
  return counts;
}

std::optional<oncall::Job> JobSource::find(const std::string& kind, const std::string& id) {
  std::vector<oncall::Job> jobs;
  if (const auto found = watched_.find(kind); found != watched_.end()) {
    const watch::Source& source = found->second;
    const std::string query =
        fmt::format("SELECT source, {} FROM ({}) AS job", oncall::age_of("lost_at"),
                    source.jobs_where(fmt::format("s.id = {}::{}", presets::sql_literal(id),
                                                  source.types.at("id"))));
    for (const oncall::Row& row : call(source, query)) {
      jobs.push_back(
          {.kind = kind, .id = id, .worker = oncall::label_worker(row[0]), .age = row.age(1)});
      set_details(jobs.back(), row[0]);
    }
  } else if (control_ != nullptr) {
    jobs = oncall::read_jobs(*control_, {.kind = kind, .id = id, .with_details = false});
    add_details(*control_, jobs);
  }
  facts_.add_to(jobs);
  return jobs.empty() ? std::nullopt : std::optional(jobs.front());
}

std::optional<oncall::CrashLoop> JobSource::crash_loop(const std::string& kind) {
  std::vector<oncall::Row> rows;
  if (const auto found = watched_.find(kind); found == watched_.end()) {
    // A queue that is installed, but has never been watched, has no history.
    if (control_ == nullptr) return std::nullopt;
    if (!loops_) loops_ = oncall::read_crash_loops(*control_);
    rows = loops_.value_or(rows);
  } else if (found->second.is_shared()) {
    rows =
        call(found->second,
             oncall::crash_loops_query(fmt::format(
                 "(SELECT *, supervisor AS owner, 'concluded' AS result, requeued_at AS judged_at"
                 " FROM {}.ql3_watch_history ORDER BY entry DESC) AS history",
                 found->second.schema)));
  }
  std::erase_if(rows, [&](const oncall::Row& row) { return row[0] != kind; });
  return worst_crash_loop(rows, &facts_);
}

}  // namespace ql3::cli::findings
