// A source in the queue's database.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "cli/queue_db/registration.hpp"
#include "cli/queue_db/batch_size.hpp"
#include "cli/queue_db/remote.hpp"
#include "client/survey/store.hpp"

namespace ql3::cli::watch {

struct Source : SourceName {
  // Two columns with the position after the batch. They are NULL after the last one.
  static constexpr const char* next_position =
      "(SELECT lost_at FROM batch_end), (SELECT id FROM batch_end)";

  std::map<std::string, std::string> types;  // by column
  std::vector<std::string> columns;          // beyond the required five
  bool has_start_time = false;               // started_at is a timestamptz
  // The jobs that one statement reads, in the order of lost_at and id. Each reader has its own
  // copy.
  mutable BatchSize batch = {};

  bool has(const std::string& column) const { return types.contains(column); }
  // Without a trigger, a smaller batch takes as long to read, and a survey would need more of them.
  void note_timeout() const {
    if (!reads_names) batch.note_timeout();
  }
  // Whether the built-in probes can find a job's worker.
  bool names_workers() const;

  // The source from which to build the queries that list and claim jobs, if it has so many.
  Source sized_for(std::int64_t jobs) const;

  // Statements that must precede a query on the batch.
  static std::string batch_settings(const SurveyPosition& from);
  // Adds a query on the batch to `call`, which has its arguments, and runs it. Throws StoreError.
  Result read_batch(Remote& queue, Recurring call, const std::string& query,
                    const SurveyPosition& from) const;
  // These return what ql3_survey and ql3_survey_jobs would, except for the column claim.
  std::string workers_query(const SurveyPosition& from) const;
  std::string jobs_query(const SurveyPosition& from, std::span<const std::string> workers) const;
  // The WITH queries that by_worker() and next_position read.
  std::string batch_tables(const SurveyPosition& from) const;
  // A query with a row per worker of the batch: its key `worker`, exactly as ql3_survey builds it,
  // and these aggregates of the columns id, lost_at and started.
  std::string by_worker(const std::string& aggregates) const;
  // A query with the mirror rows of the jobs `s` that meet the condition, in one batch or in all.
  // For one batch, it must follow batch_tables().
  std::string jobs_where(const std::string& condition,
                         const std::optional<SurveyPosition>& from = {}) const;
};

// The condition on a row `s` of a source that makes it a job.
std::string usable_job_condition();

// What is wrong with a row that cannot be a job, in the extension's words. Throws StoreError.
std::optional<std::string> find_invalid_row(Remote& queue, const SourceName& name);

// Finds a view and function of the user's own through the session's search path.
SourceName resolve_source(Connection& queue, const std::string& kind, const std::string& view,
                          const std::string& transition);

// Reads the view's columns. Throws std::invalid_argument if it cannot be a source.
Source describe_source(Remote& queue, const SourceName& name);

// The same for sources that are about to be read. Throws StoreError if the login is too privileged.
std::vector<Source> describe_sources(const ConnectionOptions& queue,
                                     const std::vector<SourceName>& names);

}  // namespace ql3::cli::watch
