// Reading a source by worker: one bounded batch of its jobs, grouped by the columns that identify a worker.
#pragma once

#include <span>

#include "pg/source/reader.hpp"

namespace ql3::pg {

// The most jobs in one batch, and the most elements in an array of workers or sightings.
inline constexpr int survey_batch_max = 20'000;

// A position in the source's order (lost_at, id).
struct survey_position {
  instant lost_at;
  std::string_view id;
};

struct survey_batch {
  std::optional<survey_position> after;
  int size;
};

struct surveyed_worker {
  std::string_view worker;  // JSON text of the identity columns
  std::int64_t jobs;
  std::optional<instant> first_started_at;
  std::optional<instant> last_started_at;
  std::optional<survey_position> next;  // set for the worker of a full batch's last job
};

struct surveyed_job {
  std::string_view worker;
  std::string_view id;
  instant lost_at;
  std::optional<instant> started_at;
};

// The parts of a query that groups jobs by worker. $3 is the batch size.
struct survey_text {
  const char* batch;  // a subquery with the columns id, lost_at, started and the identity columns
  const char* key;
  const char* group_by;
};

// `condition` filters the source, named s. `columns` extends the select list, and is empty or begins with a comma.
// REQUIRES: inside a leaf.
survey_text survey_text_of(const source_plans& plans, const source& from, const char* condition, const char* columns);

// The results live in the memory of the call. They are empty if the reader went blind.
std::span<const surveyed_worker> survey_workers(source_reader& reader, const survey_batch& batch);
// `workers` is a text[]; without it, the jobs of all workers are returned.
std::span<const surveyed_job> survey_jobs(source_reader& reader, const survey_batch& batch,
                                          std::optional<Datum> workers);

}  // namespace ql3::pg
