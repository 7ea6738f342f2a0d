// What one `ql3 run` starts, and under which identity.
// This folder is that command. It runs as three processes: the outer one (outer.hpp), the keeper
// (keeper.hpp) and the worker. Its SQL is queues/common/incarnation.sql.
#pragma once

#include <chrono>
#include <map>
#include <string>
#include <vector>

#include <sys/types.h>

#include "client/clock.hpp"
#include "client/connection.hpp"
#include "client/duration.hpp"

namespace ql3::cli::wrapper {

struct Launch {
  std::vector<std::string> command;
  std::map<std::string, std::string> environment;  // set for the worker only
  ConnectionOptions database;
  std::vector<std::string> schemas;  // empty: all trusted ones
  Milliseconds lease = std::chrono::seconds(30);
  bool no_freeze = false;
  bool trust_pooler = false;

  std::string tag;
  pid_t pid = 0;  // of the outer process
  Clock::Time started;

  Milliseconds renewal_interval() const { return lease / 6; }
  // From the end of the lease to the watchdog. The database expires a lease after lease / 2, and
  // overlooks a step of its clock of up to lease / 3.
  Milliseconds watchdog_delay() const { return lease / 6; }
};

}  // namespace ql3::cli::wrapper
