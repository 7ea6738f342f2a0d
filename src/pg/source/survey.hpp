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

// The results live in the memory of the call. They are empty if the reader went blind.
std::span<const surveyed_worker> survey_workers(source_reader& reader, const survey_batch& batch);
// `workers` is a text[]; without it, the jobs of all workers are returned.
std::span<const surveyed_job> survey_jobs(source_reader& reader, const survey_batch& batch,
                                          std::optional<Datum> workers);

}  // namespace ql3::pg
