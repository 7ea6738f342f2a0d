// Leads from the exit records of a preset straight to the jobs of those workers.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "cli/queue_db/source.hpp"

namespace ql3::cli::watch {

// For one kind. It only names jobs: each is read from the source and checked again under its claim.
// Thread rule: one thread at a time.
class Exits {
 public:
  // The jobs of the wrappers that were found dead since the previous call, or nullopt if they
  // cannot be looked up. Throws StoreError if the database does not respond.
  std::optional<std::vector<SurveyedJob>> read_jobs(Remote& queue, const Source& source);

 private:
  std::set<std::string> known_;  // the dead incarnations of the last minute
  Clock::Time resumes_;
};

}  // namespace ql3::cli::watch
