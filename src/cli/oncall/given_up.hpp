// The jobs that ql3 has failed instead of requeueing them. No source lists them any more.
#pragma once

#include <compare>
#include <cstddef>
#include <string>
#include <vector>

#include "cli/oncall/inspect/reader.hpp"

namespace ql3::cli::oncall {

inline constexpr std::size_t given_up_jobs_max = 1'000;

struct GivenUpJob {
  std::string id;
  std::string key;        // the ID, or ID/QUEUE for pg-boss
  std::string failed_at;  // "2026-01-31T12:00:00Z"
  std::string sequel;     // see queues/common/deaths.sql

  auto operator<=>(const GivenUpJob&) const = default;
};

// Those of the last day, newest first, without jobs that were withdrawn or retried. Throws
// StoreError.
std::vector<GivenUpJob> read_given_up(inspect::QueueReader& reader, const presets::Queue& queue);

struct FailureState {
  bool has_ended = false;      // ql3 gave the job up, but its queue no longer has it as failed
  bool was_withdrawn = false;  // the application had replaced, removed or aborted it
  std::string retry_advice;    // while it is given up: how to retry it, or why not
};

// Both concern a job of the command's database.
FailureState read_failure_state(const std::string& kind, const std::string& id);
std::string retry_advice(const std::string& kind, const std::string& id);

}  // namespace ql3::cli::oncall
