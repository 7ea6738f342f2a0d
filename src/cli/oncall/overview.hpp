// The counts and problems that status, top and the web page show.
#pragma once

#include <map>

#include "cli/inspect/waiting.hpp"
#include "cli/oncall/jobs.hpp"

namespace ql3::cli::oncall {

class QueueFacts;

struct KindCounts {
  std::map<std::string, std::int64_t> jobs;  // has every one of job_states
  Seconds oldest_check;                      // among live jobs
  std::int64_t tagged = 0;
  std::int64_t untagged = 0;
  std::int64_t unmirrored = 0;  // in neither of the two counts above
  bool supervised = false;
  bool paused = false;
  bool unreadable = false;
  bool capped = false;
  bool hides_ages = false;       // an old watcher reports none for healthy jobs
  std::vector<Job> oldest = {};  // oldest first
  std::optional<inspect::WaitingGroup> waiting = {};  // nothing if it is not known

  // Nothing if it is not known, and 0 without jobs.
  Seconds oldest_age() const;

  // "12", "250000+", or "?" if the source is unreadable.
  std::string count_text(const std::string& state) const;
};

// Something that needs attention.
struct Problem {
  enum class Scope { system, jobs, dispatch };

  Scope scope;
  std::string kind;
  std::string state;
  std::string title;
  std::string reason;
  Suggestion next;
  std::string id = {};  // a dispatch attempt, or one of the jobs
  std::string host = {};
  std::int64_t count = 1;
  Seconds check_age = {};
  std::string example = {};               // that job, with its type and age
  std::string advice = {};                // from its source
  Seconds silent_for = {};                // since the last renewal of the jobs' wrappers
  std::optional<Suggestion> remedy = {};  // for jobs that will not recover by themselves
};

struct Overview {
  std::map<std::string, KindCounts> kinds;
  std::vector<Problem> problems;
  bool more_problems = false;
  bool sees_dispatches = false;
  std::vector<std::string> notes;

  // "3 items need attention", or else what was checked.
  std::string headline() const;
};

struct OverviewOptions {
  std::size_t oldest_jobs = 5;  // of each kind
  Seconds max_age = {};         // an older job needs attention
  QueueFacts* facts = nullptr;  // instead of those of the command
  bool counts_waiting = false;
  Seconds max_wait = {};
};

Overview read_overview(Connection& connection, const OverviewOptions& options = {});
// Only the counts and the oldest jobs.
Overview read_job_overview(Connection& connection, std::size_t oldest_jobs = 1);

}  // namespace ql3::cli::oncall
