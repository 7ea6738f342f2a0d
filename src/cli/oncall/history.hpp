// What became of the jobs whose workers have died.
#pragma once

#include "cli/oncall/job_store.hpp"

namespace ql3::cli::oncall {

// The end of one attempt, at which ql3 requeued or failed the job.
struct Recovery {
  std::string kind;
  std::string id;
  std::string cause;        // with tags and PIDs
  std::string brief_cause;  // for a list
  Seconds age;
  bool has_failed = false;
  bool is_notable = false;  // it followed a presumption or a shutdown

  // When and why.
  std::string text() const { return ago(age) + ": " + cause; }
};

// Nothing also if the caller may not read the history.
std::optional<Recovery> last_recovery(JobStore& store, const std::string& id);

// Newest first. Only recent history is read, so the cost does not grow with it.
std::vector<Recovery> latest_recoveries(std::span<JobStore* const> stores, std::size_t limit);

// For a job that was just requeued: says when it is due, if its preset makes it wait.
void log_next_start(const std::string& kind, const std::string& id);

// Tells a job that ql3 has requeued or failed from one that it does not know.
std::string summary_of_unlisted(JobStore& store, const std::string& id);

}  // namespace ql3::cli::oncall
