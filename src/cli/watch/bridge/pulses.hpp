// Reads the pulse of every preset that has one; see queues/trigger/pulse.sql.
#pragma once

#include <map>
#include <string>

#include "cli/watch/bridge/source.hpp"

namespace ql3::cli::watch {

// Thread rule: one thread at a time.
class Pulses {
 public:
  // By kind, with one statement for each owner. A kind is missing if its pulse is NULL or could not
  // be read. It is then surveyed, which reports the failure.
  std::map<std::string, std::string> read(Remote& queue,
                                          const std::map<std::string, Source>& sources);

 private:
  std::map<std::string, Clock::Time> resumes_;  // by kind
};

}  // namespace ql3::cli::watch
