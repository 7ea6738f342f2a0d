// The --stop-worker form of ql3 requeue.
#pragma once

#include <string>

#include "cli/base/command.hpp"
#include "cli/oncall/stop.hpp"

namespace ql3::cli {

struct StopOptions {
  DatabaseOptions database;
  Consent consent;
  std::string kind;
  std::string id;
  std::string attempt;  // empty: the present one
  std::string reason;
  Milliseconds grace;
};

// Asks, requests the stop, and waits for the job's requeue. Returns the exit code.
int stop_worker_and_requeue(const StopOptions& options);

}  // namespace ql3::cli
