// Logs the state of supervision when it changes: the running jobs, and whether checks succeed.
#pragma once

#include <map>
#include <string>
#include <utility>

#include "client/supervisor.hpp"
#include "client/survey/job_counts.hpp"

namespace ql3::cli {

// Thread rule: one thread.
class ProgressLog {
 public:
  explicit ProgressLog(Tell listener) : listener_(std::move(listener)) {}

  // A busy queue changes at every survey, so after a few lines a kind gets one in five minutes.
  void note_survey(const std::map<std::string, JobCounts>& counts, Clock::Time now);
  void note_pass(const PassReport& report);

 private:
  struct Logged {
    std::string text;
    // When the kind has its whole allowance of lines again.
    Clock::Time rested_at;
  };

  const Tell listener_;
  std::map<std::string, Logged> kinds_;
  bool has_passed_ = false;
  bool is_failing_ = false;
};

}  // namespace ql3::cli
