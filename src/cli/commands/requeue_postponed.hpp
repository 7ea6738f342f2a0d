// The --postponed form of ql3 requeue.
#pragma once

#include <string>
#include <vector>

#include "cli/base/command.hpp"

namespace ql3::cli {

struct PostponedOptions {
  DatabaseOptions database;
  Consent consent;
  std::string kind;
  std::vector<std::string> ids;  // empty: all postponed jobs
  std::string reason;
};

// Asks, and gives the jobs earlier start times. Returns the exit code.
int requeue_postponed(const PostponedOptions& options);

}  // namespace ql3::cli
