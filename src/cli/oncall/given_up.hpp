// The jobs that ql3 has failed instead of requeueing them. No source lists them any more.
#pragma once

#include <compare>
#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "cli/inspect/reader.hpp"

namespace ql3::cli::oncall {

inline constexpr std::size_t given_up_jobs_max = 1'000;

struct GivenUpJob {
  std::string id;
  std::string key;        // the ID, or ID/QUEUE for pg-boss
  std::string failed_at;  // "2026-01-31T12:00:00Z"

  auto operator<=>(const GivenUpJob&) const = default;
};

// Those of the last day, newest first, without jobs that were retried since. Throws StoreError.
std::vector<GivenUpJob> read_given_up(inspect::QueueReader& reader, const presets::Queue& queue);

// The same for one job. Its failure may be older, if the queue has a failed state that confirms it.
std::optional<GivenUpJob> find_given_up(inspect::QueueReader& reader, const presets::Queue& queue,
                                        const std::string& id);

}  // namespace ql3::cli::oncall
