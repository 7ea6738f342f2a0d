// Relates the time of a job to the start of a process.
#pragma once

#include <chrono>
#include <vector>

#include "client/evidence/process/facts.hpp"

namespace ql3 {

// The wall clocks that may have stamped a job: the database's and this host's, as they are now and
// as they were before each step that the supervisor witnessed.
class WallClocks {
 public:
  enum class Source { host, database };

  // The clock showed `wall` at `uptime`, give or take `error`.
  void observe(Source source, UnixTime wall, Uptime uptime, std::chrono::microseconds error);

  // The earliest time at which `uptime` falls on any clock that can have produced `stamp`.
  // Something that began at `uptime` did not exist at `stamp` if the result is later than that.
  UnixTime earliest(Uptime uptime, UnixTime stamp) const;

  // The latest time at which `uptime` falls on the clocks as they are now.
  UnixTime latest(Uptime uptime) const;

 private:
  // A clock between two steps.
  struct Setting {
    Source source;
    std::chrono::microseconds offset;  // wall time minus uptime
    std::chrono::microseconds error;
    Uptime last_seen;
  };

  std::vector<Setting> settings_;
};

}  // namespace ql3
