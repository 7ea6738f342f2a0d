// What the source of --table does not show: jobs in their crash delay, and jobs that restarted
// workers keep taking back. As in QueueFacts, a queue that cannot be read has none.
#pragma once

#include "cli/oncall/job_store.hpp"

namespace ql3::cli::oncall {

class QueueFacts;

// It is still marked as running, and its worker is dead.
struct DelayedJob {
  std::string id;
  std::int64_t deaths = 0;
  std::int64_t seconds_left = 0;
  std::string due_at;  // in UTC

  // "in 12 s, at 2027-01-01 10:00:00 UTC".
  std::string due_text() const;
};

// The one that is due first comes first. `facts` may be null.
std::vector<DelayedJob> read_delayed_jobs(QueueFacts* facts, const std::string& kind);
std::optional<DelayedJob> find_delayed_job(QueueFacts* facts, const std::string& kind,
                                           const std::string& id);

// A clause for a command that cannot change the job yet.
std::string rejection_text(const DelayedJob& job);
// The same for a park, if the store cannot park delayed jobs.
std::string park_rejection_text(const std::string& id, const std::string& rejection);
// The job's state in a few sentences.
std::string summary_of(const DelayedJob& job, bool is_parked);
bool is_parked(JobStore& store, const DelayedJob& job);
std::vector<Suggestion> delay_suggestions(const JobStore& store, const std::string& id,
                                          bool is_parked);

struct RetakenJob {
  std::string id;
  std::int64_t lost_workers = 0;
};

// The one with the most lost workers comes first. `facts` may be null.
std::vector<RetakenJob> read_retaken_jobs(QueueFacts* facts, const std::string& kind);

}  // namespace ql3::cli::oncall
