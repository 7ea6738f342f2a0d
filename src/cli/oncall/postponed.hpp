// The jobs whose last attempt ql3 has postponed, and those that wait after a shutdown. They wait in
// their queue, so no source lists them.
#pragma once

#include <cstdint>
#include <set>

#include "cli/oncall/inspect/reader.hpp"
#include "cli/oncall/job_store.hpp"

namespace ql3::cli::oncall {

class QueueFacts;

// The most that a screen lists, and that one call starts.
inline constexpr std::size_t postponed_jobs_max = 1'000;

struct PostponedJob {
  std::string id;
  std::string start_at;  // "2026-01-31T12:00:00Z"
  std::int64_t seconds_left = 0;
  bool is_last = true;  // false: it waits after a shutdown
  std::int64_t shutdowns = 0;
  bool has_many_shutdowns = false;  // more than a deploy explains
  bool has_more_attempts = false;   // its library postpones earlier attempts like the last

  // "2026-01-31 12:00:00 UTC".
  std::string start_text() const;
  bool fails_at_next_death() const { return is_last && !has_more_attempts; }
  // "last attempt" or "next attempt".
  const char* attempt_text() const {
    return fails_at_next_death() ? "last attempt" : "next attempt";
  }
  // "after 3 shutdowns".
  std::string cause_text() const;
};

inline constexpr const char* many_shutdowns_cause = "the likely cause is a failing liveness check";

// An ordinary deploy causes no warning.
enum class Postponements : std::uint8_t { all, warnings };

// Those that start last, in the order of their starts. Throws StoreError.
std::vector<PostponedJob> read_postponed(inspect::QueueReader& reader, const presets::Queue& queue,
                                         Postponements which);

// The jobs that have not died since ql3 postponed their last attempt or gave them up, and whose
// last death was within an hour. As in QueueFacts, a queue that cannot be read has none. `facts`
// may be null.
std::set<std::string> find_ended_loops(QueueFacts* facts, const std::string& kind);

// For a job of the command's database.
std::optional<PostponedJob> find_postponed(const std::string& kind, const std::string& id);

Suggestion start_suggestion(const std::string& kind);
// Empty unless the job is postponed.
std::vector<Suggestion> start_suggestions(const std::string& kind, const std::string& id);

struct PostponedStart {
  PostponedJob job;
  std::string result;  // see requeue_start in queues/common/postponed.sql
};

// Starts one batch, and audits that. No `ids` means all jobs. Throws StoreError.
std::vector<PostponedStart> start_postponed(JobStore& store, const std::vector<std::string>& ids,
                                            const std::string& reason, bool dry_run);

}  // namespace ql3::cli::oncall
