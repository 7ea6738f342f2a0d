// Reads jobs from a source together with the key under which ql3.workers knows their worker.
#pragma once

#include "pg/source/survey.hpp"

namespace ql3::pg {

inline constexpr std::size_t job_batch_size = 10'000;

struct listed_job {
  facts row;
  std::string_view worker;
  std::optional<instant> started_at;
  std::size_t position;  // in the source's order, from 0 within the batch
};

// The jobs of one worker are adjacent. The result lives in the current memory context, and is empty if the reader
// went blind.
std::span<const listed_job> read_job_batch(source_reader& reader, const std::optional<survey_position>& after);

// Nothing if the source does not list the job. 55000 if the source is unreadable.
std::optional<listed_job> read_listed_job(source_reader& reader, std::string_view id);

// Reads a job again, with its worker. Nothing if the job has changed or the reader went blind.
std::optional<listed_job> read_worker_of(source_reader& reader, const facts& listed);

void require_readable(const source_reader& reader);

// 22023 for the kind dispatch, 42501 without one of the profiles, 42704 if the kind is not attached.
source job_source(unsigned profiles, std::string_view kind);

}  // namespace ql3::pg
